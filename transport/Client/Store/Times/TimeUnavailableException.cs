using DEngine.Protocol.KeyValue;
using DEngine.Store;

namespace DEngine;

/// <summary>The cluster cannot tell exactly which revision it had at a time. The message says why. Take one of the nearest times that it can tell.</summary>
public sealed class TimeUnavailableException(string message, DateTimeOffset? earlier = null, DateTimeOffset? later = null)
    : DEngineException(ErrorCodes.TimeUnavailable, message)
{
    /// <summary>The nearest earlier time that has an exact answer; null: none was found.</summary>
    public DateTimeOffset? Earlier => earlier;

    /// <summary>The nearest later time that has an exact answer; null: none was found.</summary>
    public DateTimeOffset? Later => later;

    internal static TimeUnavailableException Of(DateTimeOffset asked, TimeAnswer refusal)
    {
        string reason = refusal.Verdict switch
        {
            TimeVerdict.Future => "it lies in the future by the cluster's date",
            TimeVerdict.Ambiguous => "the cluster's date has stepped back, and has passed that time more than once",
            TimeVerdict.Inexact => "it lies inside a group of changes that are dated together",
            _ => refusal.EarlierMs == 0 ? "the cluster knows no date that old" : "the cluster's date has stepped over that time more than once",
        };
        (DateTimeOffset? before, DateTimeOffset? after) = (TimeOrNone(refusal.EarlierMs), TimeOrNone(refusal.LaterMs));
        string advice = (before, after) switch
        {
            ({ } first, { } second) => $"The nearest times that can be told are {TimeText.Of(first)} and {TimeText.Of(second)}.",
            _ => (before ?? after) is { } only ? $"The nearest time that can be told is {TimeText.Of(only)}." : "Name a revision instead.",
        };
        return new($"The revision at {TimeText.Of(asked)} cannot be told: {reason}. {advice}", before, after);
    }

    private static DateTimeOffset? TimeOrNone(long dateMs) => dateMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(dateMs);
}
