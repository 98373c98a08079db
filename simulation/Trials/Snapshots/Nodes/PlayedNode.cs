using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.Snapshots.Nodes;

/// <summary>One node whose peers, disk and clients a trial plays. What leaves it is kept until the trial clears it.</summary>
internal sealed class PlayedNode : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    public static readonly NodeId Own = new(1);
    public static readonly NodeId Second = new(2);
    public static readonly NodeId Third = new(3);

    public PlayedNode(Membership members, Membership listed, NodeOptions options, DirectoryStamp directory = default)
    {
        var start = new NodeStart(Own, members, options, default, new RaftLog(), Machine, Directory: directory, Listed: listed);
        Node = new Node(start, new NodePorts(this, this, this, this, this), new DeterministicRandom(1), TimeSpan.Zero);
    }

    public Node Node { get; }

    public RaftNode Raft => Node.Raft;

    public PieceMachine Machine { get; } = new(hasDigest: false);

    public TimeSpan Now { get; set; }

    public List<byte[]> Frames { get; } = [];

    public List<SnapshotRequest> Requests { get; } = [];

    public List<NodeEvent> Events { get; } = [];

    public List<CommandStatus> Answers { get; } = [];

    public Action<PersistBatch>? OnBatch { get; set; }

    public static Membership Three(bool isWitness = false, bool isInitial = false) => new(
        [
            new Member(Own, MembershipRole.Voter, Attributes: isWitness ? MemberAttributes.Witness : MemberAttributes.None),
            new Member(Second, MembershipRole.Voter), new Member(Third, MembershipRole.Voter),
        ],
        isInitial);

    public void Clear()
    {
        Frames.Clear();
        Requests.Clear();
        Events.Clear();
        Answers.Clear();
    }

    public void Persist() => Node.OnPersisted(Raft.LastTicket, Now);

    public void Tell(SnapshotResult result) => Node.OnSnapshot(result, Now);

    public void Offer(long term, SnapshotId snapshot) => Raft.OnSnapshotChunk(Second, new SnapshotChunk(term, snapshot, 0), [], Now);

    /// <summary>The snapshot has come whole.</summary>
    public void Receive(SnapshotId snapshot, bool lacksData, TimeSpan time = default)
    {
        SnapshotRestore restore = Node.BeginRestore();
        if (lacksData) restore.Read(SnapshotSection.Omitted, []);
        restore.Read(SnapshotSection.Digest, SnapshotImage.DigestChunk(0, (long)time.TotalMilliseconds));
        Tell(new SnapshotResult.Received(snapshot, restore));
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame) => Frames.Add(frame.ToArray());

    public void Submit(PersistBatch batch) => OnBatch?.Invoke(batch);

    public void Submit(SnapshotRequest request)
    {
        (request as SnapshotRequest.Save)?.Capture.Dispose();
        Requests.Add(request);
    }

    public void OnEvent(NodeEvent happened) => Events.Add(happened);

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Answers.Add(status);

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
    }

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex)
    {
    }
}
