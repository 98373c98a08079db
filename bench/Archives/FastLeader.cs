using System.Text;
using DEngine.Core.Archive;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;
using DEngine.Storage.Backups;

namespace DEngine.Bench.Archives;

/// <summary>
/// A single node that receives one put per second, on a clock that jumps from one put to the next, so that days pass in seconds. The product's own code decides
/// what to write, merge, list and delete, and performs those jobs. The node keeps its log in memory, and jobs take no time.
/// </summary>
internal sealed class FastLeader : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver, IArchivePort
{
    public const int Keys = 100;

    private static readonly DateTimeOffset Start = new(2026, 3, 2, 0, 0, 0, TimeSpan.Zero);

    private readonly IArchive _archive;
    private readonly Node _node;
    private readonly Queue<ArchiveJob> _jobs = new();
    private long? _ticket;
    private TimeSpan _now;
    private ulong _puts;

    /// <param name="archive">The archive to write to. The caller keeps ownership of it.</param>
    /// <param name="options">The archive options.</param>
    /// <param name="level">The cluster's feature level. At level 0.4, the leader does not merge files.</param>
    public FastLeader(IArchive archive, ArchiveOptions options, FeatureLevel level)
    {
        _archive = archive;
        var id = new NodeId(1);
        NodeOptions settings = new()
        {
            Raft = new() { KnownLevel = level },
            Snapshots = new() { IsEnabled = false, LogBytesMax = 1L << 40 },
            Archive = options,
        };
        var start = new NodeStart(
            id, new Membership([new Member(id, MembershipRole.Voter)], isInitial: true), settings, default, new RaftLog(), new KeyValueStore(),
            Directory: new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), HistoryId.None));
        var ports = new NodePorts(this, this, this, this, this) { Archive = this, DateMsAt = static now => (Start + now).ToUnixTimeMilliseconds() };
        _node = new Node(start, ports, DeterministicRandom.For(seed: 1, concern: 1), _now);
        IdleForTenSeconds();
        Invariant.Holds(_node.Archive!.RestorableIndex > 0, "a single node becomes the leader and takes a first backup");
    }

    /// <summary>Writes one put per second for the given simulated time, and returns when the last put is in the archive.</summary>
    public void Write(TimeSpan span, CancellationToken cancellationToken)
    {
        for (TimeSpan end = _now + span; _now < end; PassSecond())
        {
            cancellationToken.ThrowIfCancellationRequested();
            KeyValueCommand put = KeyValueCommand.Put(Encoding.UTF8.GetBytes($"key/{_puts % Keys}"), Encoding.UTF8.GetBytes($"value {_puts}"));
            var command = new CommandBuffer(put.Size);
            put.Write(command.Span);
            _node.SubmitOperation(++_puts, command, _now + TimeSpan.FromMinutes(1), _now);
        }

        IdleForTenSeconds();
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame) => Invariant.Broken("there is no peer");

    public void Submit(PersistBatch batch) => _ticket = batch.Ticket;

    public void Submit(SnapshotRequest request) => Invariant.Broken("no snapshot is due");

    public void Submit(ArchiveJob job) => _jobs.Enqueue(job);

    public void Abandon(ArchiveJob.Full job) => Invariant.Broken("there is enough free space");

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) =>
        Invariant.Broken("only operations are submitted");

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) =>
        Invariant.Holds(outcome == OperationOutcome.Applied, "a put is applied");

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => Invariant.Broken("nothing is read");

    public void OnEvent(NodeEvent happened)
    {
    }

    private void IdleForTenSeconds()
    {
        for (int second = 0; second < 10; second++) PassSecond();
    }

    private void PassSecond()
    {
        _now += TimeSpan.FromSeconds(1);
        do
        {
            if (_ticket is { } ticket) _node.OnPersisted(ticket, _now);
            _ticket = null;
            while (_jobs.TryDequeue(out ArchiveJob? job)) Do(job);
            _node.Tick(_now);
            _node.Pump(_now);
        }
        while (_ticket is not null || _jobs.Count > 0);
    }

    private void Do(ArchiveJob job)
    {
        if (job is ArchiveJob.Full full)
        {
            using (full.Capture) ArchiveWork.WriteFull(_archive, full, new BackupWriter(full.Capture).Next);
        }
        else
        {
            ArchiveWork.Do(_archive, job);
        }

        _node.Archive!.OnDone(job, _now);
    }
}
