using System.CommandLine.Parsing;
using System.Globalization;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Leases;

/// <summary>Parsers for a time to live and a lease's id.</summary>
internal static class LeaseArguments
{
    /// <summary>etcdctl prints an id as so many hexadecimal digits.</summary>
    private const int EtcdDigits = 16;

    /// <summary>Decimal, or hexadecimal behind 0x or as etcdctl prints it. Sixteen digits that could be a decimal number are one.</summary>
    public static long? Id(ArgumentResult given)
    {
        string? hex = given.Tokens is not [{ Value: var text }] ? null
            : text is ['0', 'x' or 'X', .. var digits] ? digits
            : text.Length == EtcdDigits && (text[0] == '0' || text.Any(char.IsAsciiLetter)) ? text
            : null;
        return long.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long id) ? id : WholeNumber.OptionalFrom(long.MinValue)(given);
    }

    /// <summary>The node judges the range.</summary>
    public static double? Seconds(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (Duration.Seconds(text) is { } seconds)
            return seconds;
        string name = given.Parent is OptionResult option ? option.Option.Name : given.Argument.Name;
        given.AddError($"{name}: found {ScreenText.Quote(text)}, allowed: a number of seconds without a comma, or with a unit, such as 1.5, 500ms, 5m or 2h");
        return null;
    }
}
