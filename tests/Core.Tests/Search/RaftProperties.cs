using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

internal sealed class PropertyException(string message) : Exception(message);

/// <summary>Checks the five properties of the paper's figure 3, and that no read is stale. It inspects only roles, logs and commit indexes.</summary>
internal sealed class RaftProperties
{
    private readonly Dictionary<long, (RaftNode Node, LogPosition Last)> _leaders = [];
    private readonly Dictionary<LogPosition, (long PreviousTerm, ulong Content)> _entries = [];

    /// <summary>For each index from 1, the entry, the state digest after it, and the term in which a node first applied it.</summary>
    private readonly List<(LogPosition Position, ulong Digest, long Term)> _applied = [];

    /// <summary>For each incarnation of a node, the end of its log at the last check.</summary>
    private readonly Dictionary<RaftNode, LogPosition> _checked = [];

    /// <summary>The configurations that have been applied, in log order.</summary>
    private readonly List<Entry> _configurations = [];
    private long _committedByLeaders;

    /// <summary>The last entry that may have been acknowledged to a client.</summary>
    public LogPosition Committed => _applied.Count == 0 ? LogPosition.Origin : _applied[^1].Position;

    /// <summary>The latest term in which a node has been elected.</summary>
    public long LatestLeaderTerm { get; private set; }

    public static ulong Digest(ulong before, in Entry entry)
    {
        ulong digest = (before * 31) + (ulong)(entry.Term * 7) + (ulong)entry.Kind;
        foreach (byte part in entry.Payload.Span) digest = (digest * 1_000_003) + part;
        return digest;
    }

    /// <summary>Checks the index at which a leader allows a read to be served.</summary>
    public static void OnRead(RaftNode node, long index, long committedBefore)
    {
        if (index < committedBefore)
            throw new PropertyException($"stale read: {node} serves it at {index}, and {committedBefore} was applied before it arrived");
    }

    public void OnApplied(RaftNode node, in Entry entry, ulong digest)
    {
        LogPosition position = entry.Position;
        if (node.LacksData)
        {
            // A witness has no state to compare, and learns of a commit only after its leader's pass has applied it.
            if (_applied[(int)position.Index - 1].Position != position) throw new PropertyException($"state machine safety: {node} applies {position}");
            return;
        }

        if (position.Index > _applied.Count && entry.Kind == EntryKind.Membership) _configurations.Add(entry);
        if (position.Index > _applied.Count) _applied.Add((position, digest, node.Term));
        (LogPosition first, ulong firstDigest, _) = _applied[(int)position.Index - 1];
        if (digest != firstDigest) throw new PropertyException($"state machine safety: {node} applies {position}, and another node has applied {first}");
    }

    public void OnRestored(RaftNode node, LogPosition before, Image image)
    {
        LogPosition restored = image.Id.Last;
        if (restored.Index < before.Index || _applied[(int)restored.Index - 1].Position != restored)
            throw new PropertyException($"state machine safety: {node} has applied {before}, and goes to {restored}");
        Membership? committed = MembershipFormat.TryRead(_configurations.FindLast(entry => entry.Index <= restored.Index).Payload.Span);
        if (!image.Members.Equals(committed))
            throw new PropertyException($"configuration: {node} installs a snapshot of {restored} with {image.Members}, but the log has {committed} there");
    }

    /// <summary>Checks a node's log. Call after each of its inputs.</summary>
    public void CheckLog(RaftNode node)
    {
        RaftLog log = node.Log;
        if (node.IsLeader) _committedByLeaders = Math.Max(_committedByLeaders, node.CommitIndex);
        if (node.CommitIndex > _committedByLeaders) throw new PropertyException($"commitment: {node} is ahead of every leader");

        // A log changes only at its end.
        LogPosition known = _checked.TryGetValue(node, out LogPosition last) && last.Index >= log.Base.Index && log.Contains(last) ? last : log.Base;
        _checked[node] = log.Last;
        long previousTerm = known.Term;
        for (long index = known.Index + 1; index <= log.LastIndex; previousTerm = log[index++].Term)
        {
            // A witness stores only the position of an entry that its leader's log already has.
            (long, ulong) entry = (previousTerm, log[index].Kind == EntryKind.Omitted ? _entries[log[index].Position].Content : Digest(0, log[index]));
            if (!_entries.TryAdd(log[index].Position, entry) && _entries[log[index].Position] != entry)
                throw new PropertyException($"log matching: {node} has {log[index].Position}, and another log with that entry differs");
        }
    }

    /// <summary>Checks the leader properties. Call after an input to any node.</summary>
    public void CheckLeader(RaftNode node)
    {
        if (!node.IsLeader) return;
        if (_leaders.TryGetValue(node.Term, out (RaftNode Node, LogPosition Last) before))
        {
            if (before.Node != node) throw new PropertyException($"election safety: {node}, and {before.Node.Id} has led that term before");
            if (!Holds(node, before.Last)) throw new PropertyException($"leader append-only: {node} has lost {before.Last}");
        }

        _leaders[node.Term] = (node, node.Log.Last);
        LatestLeaderTerm = Math.Max(LatestLeaderTerm, node.Term);

        // By log matching, a log with the last such entry has the earlier ones too.
        int last = _applied.FindLastIndex(applied => applied.Term < node.Term);
        if (last >= 0 && !Holds(node, _applied[last].Position)) throw new PropertyException($"leader completeness: {node} lacks {_applied[last].Position}");
    }

    private static bool Holds(RaftNode node, LogPosition position) =>
        position.Index < node.Log.Base.Index || (node.Log.TryTermAt(position.Index, out long term) && term == position.Term);
}
