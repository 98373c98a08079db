using System.ComponentModel;

namespace DEngine.Protocol.Client;

/// <summary>Times and limits of a <see cref="ClientRouter"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClientRouterOptions
{
    /// <summary>Of the client's session.</summary>
    public SessionClientOptions Session { get; init; } = new();

    /// <summary>Most reads that wait, 1 and up; more are refused as overloaded.</summary>
    public int ReadsMax { get; init; } = 10_000;

    /// <summary>A node that leaves requests unanswered and says nothing else for so long is left for another.</summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// A node that finds no leader for so long is left for another, which may be on the majority's side. An only endpoint is never left for that.
    /// </summary>
    public TimeSpan LeaderlessMax { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Wait before a read that a node could not serve is sent again.</summary>
    public TimeSpan ReadRetryInterval { get; init; } = TimeSpan.FromMilliseconds(25);

    /// <summary>An endpoint that has not greeted after so long has company: the next one is dialled beside it.</summary>
    public TimeSpan DialStagger { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>An endpoint that has not greeted after so long is given up.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Most endpoints dialled at once, 1 and up.</summary>
    public int DialsMax { get; init; } = 4;

    /// <summary>Wait before the next endpoint is dialled after one that failed; doubles with each failure, half of it up or down by chance.</summary>
    public TimeSpan RedialMin { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Where the doubling ends.</summary>
    public TimeSpan RedialMax { get; init; } = TimeSpan.FromSeconds(1);
}
