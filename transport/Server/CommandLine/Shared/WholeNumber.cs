using System.CommandLine.Parsing;
using System.Globalization;
using System.Numerics;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>
/// Parsers for options and arguments that are whole numbers. An error message names the option, the value that was found, and the allowed values.
/// </summary>
internal static class WholeNumber
{
    public static Func<ArgumentResult, T> From<T>(T min) where T : IBinaryInteger<T>, IMinMaxValue<T> => given => Parse(given, given.Tokens[0].Value, min);

    public static Func<ArgumentResult, T?> OptionalFrom<T>(T min) where T : struct, IBinaryInteger<T>, IMinMaxValue<T> =>
        given => given.Tokens.Count == 0 ? null : Parse(given, given.Tokens[0].Value, min);

    public static Func<ArgumentResult, T[]> ManyFrom<T>(T min) where T : IBinaryInteger<T>, IMinMaxValue<T> =>
        given => [.. given.Tokens.Select(token => Parse(given, token.Value, min))];

    private static T Parse<T>(ArgumentResult given, string text, T min) where T : IBinaryInteger<T>, IMinMaxValue<T>
    {
        if (T.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out T? number) && number >= min)
            return number;

        string name = given.Parent is OptionResult option ? option.Option.Name : given.Argument.Name;
        string range = BigInteger.TryParse(text, CultureInfo.InvariantCulture, out BigInteger large) && large > BigInteger.CreateChecked(T.MaxValue)
            ? $"from {min} to {T.MaxValue}"
            : T.IsNegative(min) ? "(digits only)" : $"of at least {min} (digits only)";
        string several = given.Argument.Arity.MaximumNumberOfValues == 1 ? ""
            : given.Parent is OptionResult ? "; repeat the option for multiple values" : "; separate multiple values with spaces";
        given.AddError($"{name}: found {ScreenText.Quote(text)}, allowed: a whole number {range}{several}");
        return min;
    }
}
