using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Store;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>
/// Parses an option that specifies a point in time: ISO 8601 with a time zone, or a duration such as <c>10m</c>, which means that long ago by this machine's
/// clock.
/// </summary>
internal static class TimeOption
{
    /// <summary>Creates the option. Its value is in UTC, in whole milliseconds. A time that is given as a duration is rounded down to a whole second.</summary>
    /// <param name="description">What the time is used for. The help text appends the accepted formats.</param>
    /// <param name="name">The option's name.</param>
    public static Option<DateTimeOffset?> Make(string description, string name = "--at") => new(name)
    {
        Description = $"{description}: {TimeText.Example}, or 10m for ten minutes ago",
        HelpName = "TIME",
        Arity = ArgumentArity.ExactlyOne,
        CustomParser = Parse,
    };

    /// <summary>Adds a validator that rejects the command if it is given both a revision and a time.</summary>
    public static void Exclude(Command command, Option revision, Option time) => command.Validators.Add(result =>
    {
        if (result.GetResult(revision) is not null && result.GetResult(time) is not null)
            result.AddError($"{command.Name}: specify {revision.Name} or {time.Name}, not both");
    });

    /// <summary>Formats a time so that the option can parse it: in UTC, with milliseconds only if they are not zero.</summary>
    public static string Text(DateTimeOffset time) => TimeText.Of(time);

    /// <returns>The time, or null if the text is not a valid time. In that case, <paramref name="error"/> contains the reason.</returns>
    public static DateTimeOffset? Read(string text, DateTimeOffset now, out string error)
    {
        error = "";
        if (TimeText.Read(text) is { } time)
            return time;
        if (SecondsAgo(text) is >= 0 and var seconds && seconds <= now.ToUnixTimeSeconds())
            return DateTimeOffset.FromUnixTimeSeconds(now.AddSeconds(-seconds).ToUnixTimeSeconds());

        error = TimeText.ReadWithoutZone(text) is { } zoneless && Text(zoneless) is var utc
            ? $"found {ScreenText.Quote(text)}, which has no time zone; use {utc} for UTC, or an offset such as {utc[..^1]}+02:00"
            : $"found {ScreenText.Quote(text)}, allowed: a time with a time zone, such as {TimeText.Example}, "
                + "or a duration before now, such as 30s, 10m, 2h or 1d";
        return null;
    }

    /// <summary>Parses a duration into seconds. A number without a unit is not accepted, because it is more likely a revision.</summary>
    private static double? SecondsAgo(string text) => text switch
    {
        [.. var days, 'd'] => Duration.Seconds($"{days}h") * 24,
        [.., 's' or 'm' or 'h'] => Duration.Seconds(text),
        _ => null,
    };

    private static DateTimeOffset? Parse(ArgumentResult given)
    {
        DateTimeOffset? time = Read(given.Tokens[0].Value, DateTimeOffset.UtcNow, out string error);
        if (time is null) given.AddError($"{((OptionResult)given.Parent!).Option.Name}: {error}");
        return time;
    }
}
