using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Store;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>An option that names a moment: ISO 8601 with a zone, or a span such as <c>10m</c>, meaning that long ago by this machine's clock.</summary>
internal static class TimeOption
{
    /// <summary>The value is in UTC, in whole milliseconds. That of a span is rounded down to a whole second.</summary>
    /// <param name="description">What the time is for. The help adds how it is written.</param>
    /// <param name="name">The option's name.</param>
    public static Option<DateTimeOffset?> Make(string description, string name = "--at") => new(name)
    {
        Description = $"{description}: {TimeText.Example}, or 10m for ten minutes ago",
        HelpName = "TIME",
        Arity = ArgumentArity.ExactlyOne,
        CustomParser = Parse,
    };

    /// <summary>Refuses a command that is given both a revision and a time.</summary>
    public static void Exclude(Command command, Option revision, Option time) => command.Validators.Add(result =>
    {
        if (result.GetResult(revision) is not null && result.GetResult(time) is not null)
            result.AddError($"{command.Name}: specify {revision.Name} or {time.Name}, not both");
    });

    /// <summary>As the option reads it back: in UTC, with milliseconds only if it has some.</summary>
    public static string Text(DateTimeOffset time) => TimeText.Of(time);

    /// <returns>Null: the text is no time, and <paramref name="mistake"/> says why.</returns>
    public static DateTimeOffset? Read(string text, DateTimeOffset now, out string mistake)
    {
        mistake = "";
        if (TimeText.Read(text) is { } time)
            return time;
        if (SecondsAgo(text) is >= 0 and var seconds && seconds <= now.ToUnixTimeSeconds())
            return DateTimeOffset.FromUnixTimeSeconds(now.AddSeconds(-seconds).ToUnixTimeSeconds());

        mistake = TimeText.ReadWithoutZone(text) is { } zoneless && Text(zoneless) is var utc
            ? $"found {ScreenText.Quote(text)}, which has no time zone; use {utc} for UTC, or an offset such as {utc[..^1]}+02:00"
            : $"found {ScreenText.Quote(text)}, allowed: a time with a time zone, such as {TimeText.Example}, "
                + "or a duration before now, such as 30s, 10m, 2h or 1d";
        return null;
    }

    /// <summary>A number without a unit is no span, because it is more likely a revision.</summary>
    private static double? SecondsAgo(string text) => text switch
    {
        [.. var days, 'd'] => Duration.Seconds($"{days}h") * 24,
        [.., 's' or 'm' or 'h'] => Duration.Seconds(text),
        _ => null,
    };

    private static DateTimeOffset? Parse(ArgumentResult given)
    {
        DateTimeOffset? time = Read(given.Tokens[0].Value, DateTimeOffset.UtcNow, out string mistake);
        if (time is null) given.AddError($"{((OptionResult)given.Parent!).Option.Name}: {mistake}");
        return time;
    }
}
