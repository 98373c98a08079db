using System.Text;
using DEngine.Core.StateMachine.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Finds the skip that brings a command to a deadline. A mistake shows where the command is about the same thing as the timer or the call, so it takes the
/// deadline that shares most words and numbers with the command, and of those the nearest.
/// </summary>
internal static class Deadlines
{
    /// <summary>Of the timers, and of the calls.</summary>
    private const int CandidatesMax = 64;

    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);
    private static readonly char[] Separators = [.. "{}[]:,\"/-_ \t\r\n"];

    /// <param name="service">As of the entry before.</param>
    /// <param name="now">At which the command would land without a skip.</param>
    /// <param name="json">The command.</param>
    /// <param name="aim">Where it is to land.</param>
    /// <param name="skipMax">Deadlines beyond this are out of reach.</param>
    /// <returns>Zero: no deadline is in reach.</returns>
    public static TimeSpan SkipFor(ServiceCore service, ServiceTime now, ReadOnlySpan<byte> json, DeadlineAim aim, TimeSpan skipMax)
    {
        if (aim == DeadlineAim.None) return TimeSpan.Zero;
        string[] words = WordsOf(Encoding.UTF8.GetString(json));
        TimeSpan offset = Millisecond * (aim - DeadlineAim.At);
        return Of(service, now)
            .Where(deadline => deadline.Left >= -offset && deadline.Left <= skipMax - offset)
            .OrderByDescending(deadline => WordsOf($"{deadline.Key} {Encoding.UTF8.GetString(deadline.Json)}").Intersect(words, StringComparer.Ordinal).Count())
            .ThenBy(deadline => deadline.Left)
            .Select(deadline => deadline.Left + offset)
            .FirstOrDefault();
    }

    private static string[] WordsOf(string text) => text.Split(Separators, StringSplitOptions.RemoveEmptyEntries);

    /// <summary>What follows elapsed time is due one millisecond after its deadline.</summary>
    private static IEnumerable<(TimeSpan Left, string Key, byte[] Json)> Of(ServiceCore service, ServiceTime now)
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
