/**
 * Reports an edit that no input element made, such as the removal of a row. A wizard then asks before it discards the form.
 * @param {Element | null} element any element of the form
 */
export const reportEdit = element => { element?.dispatchEvent(new Event('input', { bubbles: true })) }
