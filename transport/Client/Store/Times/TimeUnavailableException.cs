using DEngine.Protocol.KeyValue;
using DEngine.Store;

namespace DEngine;

/// <summary>
/// The exception that is thrown when the cluster cannot determine exactly which revision the store had at a point in time. The message gives the reason. Retry
/// with the time in the <see cref="Earlier"/> or <see cref="Later"/> property.
/// </summary>
public sealed class TimeUnavailableException(string message, DateTimeOffset? earlier = null, DateTimeOffset? later = null)
    : DEngineException(ErrorCodes.TimeUnavailable, message)
{
    /// <summary>Gets the nearest time before the requested one at which the store's exact revision is known, or null if none was found.</summary>
    public DateTimeOffset? Earlier => earlier;

    /// <summary>Gets the nearest time after the requested one at which the store's exact revision is known, or null if none was found.</summary>
    public DateTimeOffset? Later => later;

    internal static TimeUnavailableException Of(DateTimeOffset asked, TimeResponse rejection)
    {
        string reason = rejection.Kind switch
        {
            TimeResultKind.Future => "that time is in the future according to the cluster's clock",
            TimeResultKind.Ambiguous => "the cluster's clock was set back, and has passed that time more than once",
            TimeResultKind.Inexact => "that time falls within a group of changes whose individual times are not recorded",
            _ => rejection.EarlierMs == 0 ? "the cluster has no timestamps that old" : "the cluster's clock has jumped over that time more than once",
        };
        (DateTimeOffset? before, DateTimeOffset? after) = (TimeOrNone(rejection.EarlierMs), TimeOrNone(rejection.LaterMs));
        string advice = (before, after) switch
        {
            ({ } first, { } second) => $"The nearest available times are {TimeText.Of(first)} and {TimeText.Of(second)}.",
            _ => (before ?? after) is { } only ? $"The nearest available time is {TimeText.Of(only)}." : "Specify a revision instead.",
        };
        return new($"The revision at {TimeText.Of(asked)} cannot be determined: {reason}. {advice}", before, after);
    }

    private static DateTimeOffset? TimeOrNone(long dateMs) => dateMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(dateMs);
}
