using System.Text;
using DEngine.Core.StateMachine.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Computes how far to advance a service's clock so that a command coincides with the deadline of a timer or an external call. A bug is most likely to
/// show when the command concerns the same thing as the timer or the call, so this picks the deadline whose key and JSON share the most words and
/// numbers with the command, and among those the nearest.
/// </summary>
internal static class Deadlines
{
    /// <summary>The maximum number of timers, and of calls, to consider.</summary>
    private const int CandidatesMax = 64;

    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);
    private static readonly char[] Separators = [.. "{}[]:,\"/-_ \t\r\n"];

    /// <param name="service">The service as of the previous entry.</param>
    /// <param name="now">The time at which the command would be applied without a skip.</param>
    /// <param name="json">The command's JSON.</param>
    /// <param name="aim">When the command should be applied, relative to the deadline.</param>
    /// <param name="skipMax">The longest allowed skip. Later deadlines are out of reach.</param>
    /// <returns>The time to skip, or zero if no deadline is within reach.</returns>
    public static TimeSpan SkipFor(ServiceCore service, ServiceTime now, ReadOnlySpan<byte> json, DeadlineAim aim, TimeSpan skipMax)
    {
        if (aim == DeadlineAim.None) return TimeSpan.Zero;
        string[] words = WordsOf(Encoding.UTF8.GetString(json));
        TimeSpan offset = Millisecond * (aim - DeadlineAim.At);
        return ListDeadlines(service, now)
            .Where(deadline => deadline.Left >= -offset && deadline.Left <= skipMax - offset)
            .OrderByDescending(deadline => WordsOf($"{deadline.Key} {Encoding.UTF8.GetString(deadline.Json)}").Intersect(words, StringComparer.Ordinal).Count())
            .ThenBy(deadline => deadline.Left)
            .Select(deadline => deadline.Left + offset)
            .FirstOrDefault();
    }

    private static string[] WordsOf(string text) => text.Split(Separators, StringSplitOptions.RemoveEmptyEntries);

    /// <summary>
    /// Lists the pending deadlines with the time left until each. A timer or call that is based on elapsed time is due one millisecond after its deadline.
    /// </summary>
    private static IEnumerable<(TimeSpan Left, string Key, byte[] Json)> ListDeadlines(ServiceCore service, ServiceTime now)
    {
        foreach (PendingTimer timer in service.Applied.Timers.InOrderAt(now).Take(CandidatesMax))
            yield return (timer.IsDated ? timer.LeftAt(now) : timer.LeftAt(now) - Millisecond, timer.Key, timer.Json);
        foreach (PendingCall call in service.Applied.PendingCalls.All.Take(CandidatesMax))
        {
            if ((service.Messages.Find(call.Message) as CallType)?.LeftAt(call, now, service) is { } left)
                yield return (left - Millisecond, call.Id.Key, call.Json);
        }
    }
}
