// Conversions that run for every object of a list. A PowerShell function call takes about a hundred times as long.
using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;

namespace Apus
{
    /// <summary>Converts fields of the API to the properties of output objects.</summary>
    public static class Values
    {
        /// <summary>Converts io-error to IoError. Returns null for an absent field.</summary>
        public static string ToPascalCase(string text)
        {
            if (string.IsNullOrEmpty(text)) return null;
            string result = "";
            foreach (string word in text.Split('-')) result += word.Substring(0, 1).ToUpperInvariant() + word.Substring(1);
            return result;
        }

        /// <summary>Converts a date, its text, or milliseconds since 1970 to local time. Returns null for an absent field.</summary>
        public static DateTime? ToLocalTime(object time)
        {
            if (time == null) return null;
            if (time is DateTime) return ((DateTime)time).ToLocalTime();
            if (time is string) return DateTime.Parse((string)time, CultureInfo.InvariantCulture);
            return DateTimeOffset.FromUnixTimeMilliseconds(Convert.ToInt64(time)).LocalDateTime;
        }

        /// <summary>Returns the elements that are not null. A single value counts as one element.</summary>
        public static object[] ToList(object values)
        {
            var list = new List<object>();
            foreach (object value in values as IList ?? new[] { values }) if (value != null) list.Add(value);
            return list.ToArray();
        }
    }
}
