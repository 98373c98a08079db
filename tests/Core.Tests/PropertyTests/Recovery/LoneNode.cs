using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>A <see cref="RaftNode"/> started at time zero, with the test acting as its loop, disk and peers.</summary>
internal sealed class LoneNode
{
    public static readonly NodeId Self = new(1);
    public static readonly Membership Three = new(Self, new NodeId(2), new NodeId(3));
    public static readonly RaftOptions Options = new() { InflightMessagesMax = 8, RoundsRemembered = 8 };

    private readonly MessageSender _sender;

    public LoneNode(RaftNode raft)
    {
        Raft = raft;
        Output = new NodeOutput();
        _sender = new MessageSender(raft, Output);
        Pass(() => raft.FinishPass(Now));
    }

    public RaftNode Raft { get; }

    /// <summary>The output of the last pass.</summary>
    public NodeOutput Output { get; }

    /// <summary>The writes that the last pass requested.</summary>
    public PersistBatch Batch { get; private set; } = new();

    public TimeSpan Now { get; set; }

    public static NodeIdentity DirectoryOf(NodeId node) => new(node.Value);

    public static DirectoryStamp StampOf(NodeId node) => new(DirectoryOf(node), new Incarnation(1, 1), HistoryId.None);

    public static SnapshotId SnapshotAt(LogPosition last) => last.Index == 0 ? default : new SnapshotId(last, Bytes: 100, Checksum: 1);

    /// <summary>Delivers one input at <see cref="Now"/> and finishes the pass.</summary>
    public void Pass(Action input)
    {
        Output.Clear();
        Batch.Reset();
        input();

        // No entry of a test is stamped with a later time, so the cluster's time is the node's.
        RecoveryAssert.Holds(Now - Raft.ClusterTime < TimeSpan.FromMilliseconds(1), "a node judges an input at the instant at which it comes");
        Raft.FinishPass(Now);
        Effects effects = Raft.Effects;
        if (!effects.Persist.IsEmpty) Raft.SealPersist();
        (Batch, effects.Persist) = (effects.Persist, Batch);
        foreach (NodeEvent happened in effects.Events) Output.OnEvent(happened);
        effects.Events.Clear();
        _sender.Send(effects.Outbox);
        _sender.Send(effects.AfterPersist);
        effects.Outbox.Clear();
        effects.AfterPersist.Clear();
    }

    /// <summary>Completes all outstanding disk writes.</summary>
    public void Persist() => Pass(() => Raft.OnPersisted(Raft.LastTicket, Now));

    /// <summary>Advances time to the node's next deadline.</summary>
    public void Wait()
    {
        if (Raft.NextDeadline > Now) Now = Raft.NextDeadline;
        Pass(() => Raft.Tick(Now));
    }
}
