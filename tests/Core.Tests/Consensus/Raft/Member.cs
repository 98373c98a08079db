using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Raft;

/// <summary>
/// One node under test and its disk. Tickets complete immediately, or, if <see cref="DiskIsSlow"/> is set, when the test completes them.
/// Follows the real loop's order: submit the write, send the messages that may overtake it, and hold promises until the ticket returns.
/// </summary>
internal sealed partial class Member
{
    private readonly Cluster _cluster;
    private readonly Queue<(long Ticket, PersistBatch Batch)> _writes = new();
    private HeldPromises _held = new();
    private readonly List<Entry> _disk = [];
    private HardState _hardState;
    private RecoveryReason _recovery;
    private long _committed;
    private ulong _wipes;
    private Incarnation _incarnation;
    private uint _nonces;
    private PastLives _past;
    private (HardState HardState, Entry[] Entries, Incarnation Life, PastLives Past) _directoryCopy;

    public Member(Cluster cluster, uint id, HardState hardState, ReadOnlySpan<Entry> entries)
    {
        _cluster = cluster;
        Id = new NodeId(id);
        _hardState = hardState;
        _disk.AddRange(entries);
        Raft = Boot();
    }

    public NodeId Id { get; }

    public RaftNode Raft { get; private set; }

    /// <summary>Whether tickets return only through <see cref="CompleteTicket"/>.</summary>
    public bool DiskIsSlow { get; set; }

    public int TicketsInFlight => _writes.Count;

    /// <summary>The recovery stages that the node has reported.</summary>
    public List<RecoveryStage> Recovery { get; } = [];

    /// <summary>The messages that the node rejected because no correct node sends them.</summary>
    public List<RejectedMessage> Rejected { get; } = [];

    public List<RoleChange> RoleChanges { get; } = [];

    /// <summary>The result of every requested read, by context.</summary>
    public Dictionary<ulong, long> Reads { get; } = [];

    /// <summary>
    /// Simulates a power loss, which discards everything that was not durable or not sent. Enough time passes for the other nodes to accept
    /// that the previous incarnation has ended.
    /// </summary>
    public void Restart()
    {
        if (!Identity.IsNone) _cluster.Pass(_cluster.Options.ElectionTimeoutMin);
        _writes.Clear();
        _held = new HeldPromises();
        Raft = Boot();
    }

    /// <summary>The directory that the node runs on, or none if the cluster does not use directory ids.</summary>
    public NodeIdentity Identity => _cluster.Membership.IsInitial ? new NodeIdentity((Id.Value * 1000) + _wipes) : NodeIdentity.None;

    /// <summary>Restarts the node with an empty disk.</summary>
    public void Wipe()
    {
        _disk.Clear();
        _hardState = default;
        _recovery = default;
        _committed = 0;
        _incarnation = default;
        _past = default;
        _wipes++;
        Restart();
        Pump();
    }

    /// <summary>Takes a copy of the directory for <see cref="Rollback"/> to restore.</summary>
    public void CopyDirectory() => _directoryCopy = (_hardState, [.. _disk], _incarnation, _past);

    /// <summary>Restarts the node on the directory as it was when the copy was taken.</summary>
    /// <param name="starts">The number of times that the process is started on the copy, at least one.</param>
    public void Rollback(int starts = 1)
    {
        (_hardState, Entry[] entries, _incarnation, _past) = _directoryCopy;
        _disk.Clear();
        _disk.AddRange(entries);
        _committed = 0;
        for (int i = 1; i < starts; i++) BeginIncarnation();
        Restart();
        Pump();
    }

    /// <summary>The membership stages that the node has reported.</summary>
    public List<MembershipStage> Membership { get; } = [];

    /// <summary>Simulates a power loss under memory-first persistence. The last acknowledged entries are lost, and the node knows it.</summary>
    public void RestartWithout(int entries, RecoveryReason reason = RecoveryReason.UnsyncedLost)
    {
        _disk.RemoveRange(_disk.Count - entries, entries);
        _recovery = reason;
        if (reason != RecoveryReason.UnsyncedLost) _committed = 0;
        Restart();
        Pump();
    }

    /// <summary>Restarts the node without its last entries, and with no sign of the loss (wal-format.md, "What can still go unnoticed").</summary>
    public void RestartShort(int entries)
    {
        _disk.RemoveRange(_disk.Count - entries, entries);
        Restart();
        Pump();
    }

    /// <summary>Accepts the loss as an operator would, giving up the logs of all silent nodes and the entries that learners hold.</summary>
    public void AcceptLoss()
    {
        Assert.Equal(LossOutcome.Accepted, Raft.AcceptLoss(_cluster.Now, [.. _cluster.Membership.Members.ToArray().Select(member => member.Id)]).Outcome);
        Pump();
    }

    public void Tick()
    {
        Raft.Tick(_cluster.Now);
        Pump();
    }

    public LogPosition Propose(params byte[] payload)
    {
        Assert.True(Raft.Propose(EntryKind.Command, payload, _cluster.Now, out LogPosition position), "proposed");
        Pump();
        return position;
    }

    public void Read(ulong context)
    {
        Assert.True(RequestRead(context), "a leader takes reads");
        Pump();
    }

    public bool RequestRead(ulong context) => Raft.RequestRead(new ReadBatch(null, Id, context), deadline: _cluster.Now, _cluster.Now);

    public bool HoldsLease() => Raft.TryLeaseRead(_cluster.Now, out _);

    public long LongestTerm() => Raft.Log.Last.Term;

    /// <summary>Makes the oldest pending write durable.</summary>
    public void CompleteTicket()
    {
        (long ticket, PersistBatch batch) = _writes.Dequeue();
        if (batch.HardState is { } hardState) _hardState = hardState;
        if (batch.Recovery is { } reason) _recovery = reason;
        if (batch.DropBefore is { } dropped) _disk.RemoveAll(entry => entry.Index < dropped);
        if (batch.TruncateFrom is { } from) _disk.RemoveAll(entry => entry.Index >= from);
        foreach (ref readonly Entry entry in batch.Entries) _disk.Add(entry);
        _committed = Math.Max(_committed, batch.Committed);
        Raft.OnPersisted(ticket, _cluster.Now);
        Pump();
    }

    public void CompleteAllTickets()
    {
        while (_writes.Count > 0) CompleteTicket();
    }

    public void Pump()
    {
        Effects effects = Raft.Effects;
        Raft.FinishPass(_cluster.Now);
        if (!effects.Persist.IsEmpty)
        {
            Raft.SealPersist();
            _writes.Enqueue((effects.Persist.Ticket, effects.Persist));
            effects.Persist = new PersistBatch();
        }

        var sender = new MessageSender(Raft, new TestNetwork(_cluster, Raft));
        sender.Send(effects.Outbox);
        effects.Outbox.Clear();
        _held.Add(Raft.LastTicket, effects.AfterPersist);
        while (_held.Due(Raft.DurableTicket) is { } due)
        {
            sender.Send(due);
            _held.OnSent();
        }

        RoleChanges.AddRange(effects.Events.OfType<RoleChange>());
        Recovery.AddRange(effects.Events.OfType<RecoveryEvent>().Select(happened => happened.Stage));
        Membership.AddRange(effects.Events.OfType<MembershipEvent>().Select(happened => happened.Stage));
        Rejected.AddRange(effects.Events.OfType<RejectedMessage>());
        effects.Events.Clear();
        while (Raft.TryTakeRead(out ReadBatch read, out long index)) Reads.Add(read.RemoteId, index);
        SnapshotRequest[] requests = [.. effects.Snapshots];
        effects.Snapshots.Clear();
        foreach (SnapshotRequest request in requests) Do(request);
        Raft.Compact(AppliedIndex);
        if (!effects.Persist.IsEmpty) Pump();
        if (!DiskIsSlow) CompleteAllTickets();
    }

    private RaftNode Boot()
    {
        var assembly = new LogAssembly(_snapshot.Last);
        foreach (Entry entry in _disk) assembly.Add(entry);
        RaftLog log = assembly.Complete(out bool isDiscarded);
        if (isDiscarded) _disk.Clear();
        if (_hardState.Term < _snapshot.Last.Term) _hardState = new HardState(_snapshot.Last.Term, NodeId.None);
        var random = DeterministicRandom.For(7, Id.Value);
        return new RaftNode(
            Id, _cluster.Membership, _cluster.Options with { KnownLevel = Level },
            _hardState, log, random, _cluster.Now, _snapshot, _cluster.Snapshots, _recovery,
            BeginIncarnation(), committed: _committed = Math.Min(_committed, log.LastIndex));
    }

    /// <summary>The newest feature level of the release that the node runs after its next restart.</summary>
    public FeatureLevel Level { get; set; } = FeatureLevel.Newest;

    /// <summary>How long the node protected a leader before its next restart, in milliseconds.</summary>
    public uint ProtectedMs { get; set; }

    private DirectoryStamp BeginIncarnation()
    {
        if (Identity.IsNone) return default;
        _past = _past.After(_incarnation);
        _incarnation = new Incarnation(_incarnation.Starts + 1, ++_nonces);
        return new DirectoryStamp(Identity, _incarnation, HistoryId.None, _past, ProtectsMs: ProtectedMs);
    }

    /// <summary>Decodes frames into messages again, so that tests can read them and create their own.</summary>
    private sealed class TestNetwork(Cluster cluster, RaftNode raft) : INetwork
    {
        private readonly MessageDecoder _decoder = new();

        public void Send(NodeId target, ReadOnlySpan<byte> frame)
        {
            var letters = new MessageCollector(cluster, raft, target);
            Assert.Equal(DecodeError.None, _decoder.DecodePeerMessage(frame, ref letters));
        }
    }

    private readonly struct MessageCollector(Cluster cluster, RaftNode raft, NodeId target) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> =>
            cluster.Mail.Add(new SentMessage(raft.Id.Value, target.Value, message, attachment.Entries.ToArray(), raft.Stamp));
    }
}
