using System.CommandLine.Parsing;
using System.Globalization;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Leases;

/// <summary>Parsers for a time to live and a lease's id.</summary>
internal static class LeaseArguments
{
    public static Func<ArgumentResult, long?> Id { get; } = WholeNumber.OptionalFrom(long.MinValue);

    /// <summary>The node judges the range. A comma is refused: 1,500 is a second and a half in some countries, and 25 minutes in others.</summary>
    public static double? Seconds(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double seconds) && double.IsFinite(seconds))
            return seconds;
        string name = given.Parent is OptionResult option ? option.Option.Name : given.Argument.Name;
        given.AddError($"{name}: found {ScreenText.Quote(text)}, allowed: a number of seconds without a unit or a comma, such as 60 or 1.5");
        return null;
    }
}
