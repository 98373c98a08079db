using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Machines.Catalog;

#pragma warning disable RS0030 // The dates are values of the application, and no clock is read.

/// <summary>
/// Describes a value without using JSON. Two values have the same description only if an application cannot distinguish them: the scale of a decimal, the
/// sign of a zero, the kind or offset of a date and the order of a collection all count.
/// </summary>
internal static class ExactDescription
{
    private static readonly ConditionalWeakTable<Type, PropertyInfo[]> Properties = [];

    public static string Of(object? value) => Append(new StringBuilder(), value, FeatureLevel.Newest).ToString();

    /// <summary>
    /// Describes a reply as precisely as its entry's feature level promises. Below level 0.5, a Native AOT application omits an optional struct that merely
    /// equals its default, because release 0.4 does.
    /// </summary>
    public static string OfReply(object? reply, FeatureLevel level) => Append(new StringBuilder(), reply, level).ToString();

    /// <summary>Returns the FNV-1a hash of a description.</summary>
    public static ulong HashOf(string description)
    {
        ulong hash = 0xCBF29CE484222325;
        foreach (char unit in description) hash = (hash ^ unit) * 0x100000001B3;
        return hash;
    }

    private static StringBuilder Append(StringBuilder text, object? value, FeatureLevel level)
    {
        if (level < FeatureLevel.Fifth && value is Exhibit.Measures measures && measures.Size == default) value = measures with { Size = default };
        switch (value)
        {
            case null:
                return text.Append("null");
            case string or char or Uri:
                return text.Append('"').Append(value).Append('"');
            case decimal number:
                return text.Append(CultureInfo.InvariantCulture, $"{(decimal.IsNegative(number) ? "-" : "")}{Math.Abs(number)}");
            case DateTime or DateTimeOffset:
                return text.Append(CultureInfo.InvariantCulture, $"{value:O}");
            case IFormattable or bool:
                return text.Append(CultureInfo.InvariantCulture, $"{value}");
            case ITuple tuple:
                return Append(text, Enumerable.Range(0, tuple.Length).Select(i => tuple[i]), level);
            case IEnumerable items:
                text.Append('[');
                foreach (object? item in items) Append(text, item, level).Append(',');
                return text.Append(']');
        }

        text.Append(value.GetType().Name).Append('(');
        foreach (PropertyInfo property in Properties.GetValue(value.GetType(), PropertiesOf)) Append(text, property.GetValue(value), level).Append(',');
        return text.Append(')');
    }

    private static PropertyInfo[] PropertiesOf(Type type) =>
        [.. type.GetProperties(BindingFlags.Public | BindingFlags.Instance).OrderBy(property => property.Name, StringComparer.Ordinal)];
}
