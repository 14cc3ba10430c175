// The values of output objects, and conversions that run for every object of a list.
// A PowerShell function call takes about a hundred times as long.
using System;
using System.Collections;
using System.Collections.Generic;
using System.Collections.ObjectModel;
using System.ComponentModel;
using System.Globalization;

namespace Apus
{
    /// <summary>The state of a VM. Stopped also equals 'Off', which is its name in Hyper-V.</summary>
    [TypeConverter(typeof(VMStateConverter))]
#if JSON_NET
    [Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
#endif
    public enum VMState { Unknown = 1, Stopped, Saved, Starting, Running, Paused, IoError, Migrating, Incoming, Crashed, Lost }

    /// <summary>Accepts 'Off' for Stopped. A second enum member with the same value would leave the text of the state undefined.</summary>
    public sealed class VMStateConverter : EnumConverter
    {
        public VMStateConverter() : base(typeof(VMState)) { }

        public override object ConvertFrom(ITypeDescriptorContext context, CultureInfo culture, object value)
        {
            if ("Off".Equals(value as string, StringComparison.OrdinalIgnoreCase)) return VMState.Stopped;
            return base.ConvertFrom(context, culture, value);
        }
    }

    /// <summary>A list whose text contains its elements, so that Export-Csv and ConvertTo-Html show them.</summary>
    public sealed class ValueList : ReadOnlyCollection<object>
    {
        private readonly string separator;
        public ValueList(object[] elements) : this(elements, ", ") { }
        public ValueList(object[] elements, string separator) : base(elements) { this.separator = separator; }
        public int Length { get { return Count; } }
        public override string ToString() { return string.Join(separator, Items); }
    }

    /// <summary>A selected VM. It is much cheaper than the output object, which needs further requests.</summary>
    public sealed class VMReference
    {
        /// <summary>The name as the user has typed it.</summary>
        public readonly string Name;
        /// <summary>The name in requests.</summary>
        public readonly string Identifier;
        public readonly Guid Id;
        public readonly bool IsTemplate;
        public readonly Connection Cluster;
        /// <summary>The VMStatus of the API at the time of the selection.</summary>
        public object Reply;

        public VMReference(string identifier, string displayName, string id, object isTemplate, Connection cluster)
        {
            Name = Values.ToName(identifier, displayName);
            Identifier = identifier;
            Id = new Guid(id);
            IsTemplate = true.Equals(isTemplate);
            Cluster = cluster;
        }
    }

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

        /// <summary>Returns the name to show for a VM, a checkpoint or an image.</summary>
        public static string ToName(string identifier, string displayName)
        {
            return string.IsNullOrEmpty(displayName) ? identifier : displayName;
        }

        /// <summary>Returns Unknown for a state of a later release.</summary>
        public static VMState ToState(string state, object savedAt)
        {
            VMState result;
            if (!Enum.TryParse(ToPascalCase(state), out result)) return VMState.Unknown;
            return result == VMState.Stopped && savedAt != null ? VMState.Saved : result;
        }

        /// <summary>Converts a date, its text, or milliseconds since 1970 to local time. Returns null for an absent field.</summary>
        public static DateTime? ToLocalTime(object time)
        {
            if (time == null) return null;
            if (time is DateTime) return ((DateTime)time).ToLocalTime();
            if (time is string) return DateTime.Parse((string)time, CultureInfo.InvariantCulture);
            return DateTimeOffset.FromUnixTimeMilliseconds(Convert.ToInt64(time)).LocalDateTime;
        }

        /// <summary>Returns the whole seconds since a time of the API, or null for an absent field.</summary>
        public static TimeSpan? ToAge(object time)
        {
            if (time == null) return null;
            TimeSpan age = DateTime.UtcNow - ToLocalTime(time).Value.ToUniversalTime();
            return TimeSpan.FromSeconds(Math.Max(0.0, Math.Floor(age.TotalSeconds)));
        }

        /// <summary>Writes a size as PowerShell reads it, such as 512MB or 4GB.</summary>
        public static string ToSizeText(long bytes)
        {
            string[] units = { "", "KB", "MB", "GB", "TB" };
            int unit = 0;
            for (; bytes != 0 && bytes % 1024 == 0 && unit < units.Length - 1; unit++) bytes /= 1024;
            return bytes.ToString(CultureInfo.InvariantCulture) + units[unit];
        }

        /// <summary>Returns the elements that are not null. A single value counts as one element.</summary>
        public static ValueList ToList(object values) { return new ValueList(WithoutNulls(values)); }

        /// <summary>Like ToList, for elements that can contain commas. The text has one line for each.</summary>
        public static ValueList ToLines(object values) { return new ValueList(WithoutNulls(values), "\n"); }

        private static object[] WithoutNulls(object values)
        {
            var list = new List<object>();
            foreach (object value in values as IList ?? new[] { values }) if (value != null) list.Add(value);
            return list.ToArray();
        }
    }
}
