using System.Collections.Concurrent;
using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture;

/// <summary>Counts what a run has done, in named groups, from any thread.</summary>
internal sealed class Tally
{
    public const string Faults = "faults", Overlaps = "faults that overlapped", Unjudged = "not judged";

    public static readonly (string Group, string Name) UnknownWrites =
        ("revisions", "by a write with an unknown outcome"), LeaseEnds = ("revisions", "by the end of a lease");

    public static readonly (string Group, string Name) Timers = ("service", "timers fired"), Compactions = ("history", "compactions by callers");
    public static readonly (string Group, string Name) DatedTimers = ("service", "dated timers fired"), Calls = ("service", "calls answered");

    private readonly ConcurrentDictionary<(string Group, string Name), long> _counts = [];
    private readonly ConcurrentDictionary<(CallKind Kind, FrontEnd Face), long> _checked = [];

    /// <summary>The rare events that a long run must have counted, in addition to its responses and faults.</summary>
    public static IEnumerable<(string Group, string Name)> Rarities => [UnknownWrites, LeaseEnds, Timers, DatedTimers, Calls, Compactions];

    public long Checked => _checked.Values.Sum();

    public long this[string group, string name] => _counts.GetValueOrDefault((group, name));

    public long this[CallKind kind, FrontEnd frontEnd] => _checked.GetValueOrDefault((kind, frontEnd));

    public long SumOf(string group) => _counts.Where(count => count.Key.Group == group).Sum(count => count.Value);

    public void Add(string group, string name) => Add((group, name));

    public void Add((string Group, string Name) what) => _counts.AddOrUpdate(what, 1, (_, count) => count + 1);

    public void AddChecked(Call call) => _checked.AddOrUpdate((call.Kind, call.FrontEnd), 1, (_, count) => count + 1);

    public IEnumerable<string> Lines()
    {
        FrontEnd[] frontEnds = [.. _checked.Keys.Select(key => key.Face).Distinct().Order()];
        yield return $"{"answers judged",-16}{string.Concat(frontEnds.Select(frontEnd => $"{frontEnd,9}"))}";
        foreach (CallKind kind in Enum.GetValues<CallKind>().Where(kind => kind != CallKind.Compact))
            yield return $"  {kind,-14}{string.Concat(frontEnds.Select(frontEnd => $"{this[kind, frontEnd],9}"))}";
        foreach (var group in _counts.OrderBy(count => $"{count.Key}", StringComparer.Ordinal).GroupBy(count => count.Key.Group))
            yield return $"{group.Key}: {string.Join(", ", group.Select(count => $"{count.Value} {count.Key.Name}"))}";
    }
}
