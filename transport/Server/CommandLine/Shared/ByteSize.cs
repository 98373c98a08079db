using System.CommandLine.Parsing;
using System.Globalization;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>Parses a number of bytes, with or without a unit.</summary>
internal static class ByteSize
{
    private const string Powers = "KMGT";

    public static long? Parse(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        int digits = text.TakeWhile(static sign => char.IsAsciiDigit(sign) || sign == '.').Count();
        if (decimal.TryParse(text[..digits], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal number)
            && BytesIn(text[digits..].Trim().ToUpperInvariant()) is { } unit && number <= long.MaxValue / unit && (unit > 1 || decimal.IsInteger(number)))
            return (long)(number * unit);
        given.AddError($"{((OptionResult)given.Parent!).Option.Name}: found {ScreenText.Quote(text)}, allowed: "
            + "a number of bytes, or one with a unit such as 500kB, 2MB or 1.5GiB");
        return null;
    }

    /// <summary>Returns the number of bytes in a unit, or null if the unit is unknown. As in Kubernetes, the B may be omitted.</summary>
    private static long? BytesIn(string unit) => (unit.EndsWith('B') ? unit[..^1] : unit) switch
    {
        [] => 1,
        [var power] when Powers.Contains(power, StringComparison.Ordinal) => (long)Math.Pow(1000, Powers.IndexOf(power, StringComparison.Ordinal) + 1),
        [var power, 'I'] when Powers.Contains(power, StringComparison.Ordinal) => 1L << (10 * (Powers.IndexOf(power, StringComparison.Ordinal) + 1)),
        _ => null,
    };
}
