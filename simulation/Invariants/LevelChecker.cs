using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks feature levels against the releases that the simulator actually started, not against what nodes report. The level never decreases along a log, and
/// rises only to a level that all members have supported. Entries and snapshots use the level in effect, and no command has a level that
/// is not served. No node holds or skips past an entry that its release cannot read.
/// </summary>
internal sealed class LevelChecker(SafetyChecker checker)
{
    private readonly Dictionary<LogPosition, FeatureLevel> _levels = [];
    private readonly Dictionary<(NodeId Node, Incarnation Life), FeatureLevel> _releases = [];
    private readonly HashSet<NodeId> _reported = [];

    /// <summary>The highest level of any entry, committed or not.</summary>
    public FeatureLevel Highest { get; private set; } = FeatureLevel.First;

    /// <summary>
    /// Checks that a backup declares at least the level of its last entry, so that an older release rejects it. Every release can read the first level.
    /// </summary>
    public static void CheckBackup(ReadOnlySpan<byte> file, in Entry last)
    {
        FeatureLevel reported = SnapshotFormat.LevelIn(file);
        if (reported < last.Stamp.Level && last.Stamp.Level > FeatureLevel.First)
            throw new ViolationException($"LVL a backup declares level {reported}, but holds {last.Position} of level {last.Stamp.Level}");
    }

    public bool IsReported(SimulatedNode node) => _reported.Contains(node.Id);

    public bool HasRunBelow(NodeId node, FeatureLevel level) => _releases.Any(program => program.Key.Node == node && program.Value < level);

    public void OnStarted(NodeId node, Incarnation incarnation, FeatureLevel known)
    {
        _releases[(node, incarnation)] = known;
        _reported.Remove(node);
    }

    public void OnStartRejected(SimulatedNode node, string message)
    {
        FeatureLevel needed = node.HasForeignDirectory ? FeatureLevel.Newest : Highest;
        if (node.Release.Level >= needed || !message.Contains($"Install DEngine {needed}", StringComparison.Ordinal))
        {
            throw new ViolationException(
                $"LVL {node.Id} supports level {node.Release.Level}, and its data needs at most {needed}, but it does not start: {message}");
        }
        _reported.Add(node.Id);
    }

    /// <param name="reporter">The node that reports.</param>
    /// <param name="report">What it reports.</param>
    /// <param name="ownLevel">The level of the reporter's configuration, which is in effect before it is handed to the disk.</param>
    public void OnOutdated(NodeId reporter, OutdatedProgram report, FeatureLevel ownLevel)
    {
        if (!HasRunBelow(report.Node, report.Needed) || report.Known >= report.Needed || (report.Needed > Highest && report.Needed != ownLevel))
            throw new ViolationException($"LVL {reporter} reports {report}, which is incorrect");
        _reported.Add(report.Node);
    }

    public void OnAppended(NodeId node, PersistBatch batch)
    {
        foreach (ref readonly Entry entry in batch.Entries)
        {
            // Preset entries and hand-made frames have no level.
            if (entry.Stamp.Level != FeatureLevel.None && _levels.TryAdd(entry.Position, entry.Stamp.Level)) CheckNewEntry(node, entry);
        }
    }

    /// <summary>
    /// Checks that a node supports the level of its last entry. Levels never decrease along a log, so that entry covers everything that the node holds, applies
    /// or has skipped through a snapshot.
    /// </summary>
    public void CheckEnd(NodeId node, LogPosition last, FeatureLevel known)
    {
        if (known < Highest && _levels.GetValueOrDefault(last) > known)
            throw new ViolationException($"LVL {node} supports level {known}, but its log goes up to {last} of level {_levels[last]}");
    }

    public void OnSaving(NodeId node, SnapshotCapture capture)
    {
        if (_levels.TryGetValue(capture.Last, out FeatureLevel level) && capture.Level != level)
            throw new ViolationException($"LVL {node} writes a snapshot of level {capture.Level} up to {capture.Last}, where the cluster is at {level}");
    }

    private void CheckNewEntry(NodeId leader, in Entry entry)
    {
        FeatureLevel level = entry.Stamp.Level;
        if (level > Highest) Highest = level;
        FeatureLevel before = entry.Index == 1
            ? checker.Formed?.Level ?? FeatureLevel.None
            : _levels.GetValueOrDefault(new LogPosition(checker.PreviousTermOf(entry.Position) ?? 0, entry.Index - 1));
        Membership? members = entry.Kind == EntryKind.Membership ? MembershipFormat.TryRead(entry.Payload.Span) : null;
        if (level < before || level != (members?.Level ?? (before == FeatureLevel.None ? level : before)))
            throw new ViolationException($"LVL {leader} appends {entry} of level {level} after an entry of level {before}");
        if (level < FeatureLevel.OldestServed && entry.Kind is not (EntryKind.Noop or EntryKind.Membership))
            throw new ViolationException($"LVL {leader} appends {entry} at level {level}, which it must raise first");
        if (members is null || level == before) return;

        // Only the voters form a cluster, at the newest level that all of them support.
        bool isForming = checker.Formed is null && before == FeatureLevel.None;
        FeatureLevel common = members.Members.ToArray().Where(member => member.IsVoter || !isForming)
            .Min(member => _releases.GetValueOrDefault((member.Id, member.Incarnation), FeatureLevel.OldestServed));
        if (isForming ? level != common : level > common)
            throw new ViolationException($"LVL {leader} sets level {level} with {entry.Position}, but the releases of {members} have level {common} in common");
    }
}
