using System.CommandLine.Parsing;
using System.Globalization;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Leases;

/// <summary>Parsers for a lease's TTL and ID.</summary>
internal static class LeaseArguments
{
    /// <summary>The number of hexadecimal digits with which etcdctl prints a lease ID.</summary>
    private const int EtcdDigits = 16;

    /// <summary>
    /// Parses a lease ID: decimal, hexadecimal with the prefix 0x, or hexadecimal as etcdctl prints it. Sixteen decimal digits without a leading zero are read
    /// as decimal.
    /// </summary>
    public static long? Id(ArgumentResult given)
    {
        string? hex = given.Tokens is not [{ Value: var text }] ? null
            : text is ['0', 'x' or 'X', .. var digits] ? digits
            : text.Length == EtcdDigits && (text[0] == '0' || text.Any(char.IsAsciiLetter)) ? text
            : null;
        if (given.Tokens.Count == 0) return null;
        if (long.TryParse(hex ?? given.Tokens[0].Value, hex is null ? NumberStyles.Integer : NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture, out long id)) return id;
        given.AddError($"{NameOf(given)}: found {ScreenText.Quote(given.Tokens[0].Value)}, allowed: "
            + "a whole number, 16 hexadecimal digits as etcdctl prints them, or hexadecimal digits with the prefix 0x");
        return null;
    }

    public static double? Seconds(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (Duration.Seconds(text) is >= 0.1 and <= 9e9 and var seconds)
            return seconds;
        given.AddError($"{NameOf(given)}: found {ScreenText.Quote(text)}, allowed: "
            + "a number of seconds from 0.1 to 9000000000 without a comma, or with a unit: 500ms, 5m, 2h");
        return null;
    }

    private static string NameOf(ArgumentResult given) => given.Parent is OptionResult option ? option.Option.Name : given.Argument.Name;
}
