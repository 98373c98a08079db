using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Identity;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>One run of the application: the production node, log and snapshot files on a simulated disk. To kill it, stop calling it.</summary>
internal sealed class BankProcess : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    public const string ServiceName = "bank";

    private readonly LogWork _log;
    private readonly SnapshotWork _snapshots;
    private readonly TestDice _dice;
    private DirectoryStamp _stamp;

    /// <summary>A snapshot that a slow disk has not begun to write, and the number of passes until it does.</summary>
    private (SnapshotRequest? Request, int Passes) _delayedSave;

    public BankProcess(
        NodeId id, SimulatedDisk disk, BankCode code, NodeOptions options, bool hasPages, TestDice dice, TimeSpan now, int voters = 1, int witness = 0,
        BankFiles? bankFiles = null)
    {
        (_dice, Code) = (dice, code);
        disk.ProcessCrash();
        Service = code.IsDurable ? new DurableBank(code, bankFiles!) : code.Create();
        var named = new NamedStateMachine(ServiceName, Service) { Build = code.Build };
        bankFiles?.Restart();
        var pages = new PageFiles(disk, new DiskPageReads(disk), new PageOptions { PageBytes = 4096 });
        PagedStore? paged = hasPages ? new PagedStore(pages) : null;
        var machines = new StateMachineSet((IStateMachine?)paged ?? new KeyValueStore(), bankFiles is null ? named : named.WithDirectories(bankFiles));
        DirectoryLife incarnation = DirectoryIdentity.Begin(
            disk, new DirectoryOwner("test", id), WriteAheadLog.IsIn(disk), () => (ulong)dice.Bits(), (uint)dice.Bits(), voters == 1 && id.Value == 1);
        var log = new WriteAheadLog(disk, new WriteAheadLogOptions
        {
            Owner = incarnation.Directory,
            Incarnation = incarnation.Incarnation.Starts,
            LifeKnown = incarnation.InLog,
            ZeroAheadBytes = 4096,
            ReadAheadBytes = 4096,
        });
        var files = new PagedSnapshots(new SnapshotFiles(disk), pages, paged);
        NodeRecovery recovery = NodeRecovery.Read(log, files, machines, options.Sessions);
        DirectoryIdentity.OnLogOpened(disk);
        _log = new LogWork(log, new LogWorkOptions(), now);
        _snapshots = new SnapshotWork(files, SnapshotWork.RetainCount, () => Node!.BeginRestore());

        // The first nodes form the cluster, and any other node asks to join it.
        Member[] founders =
            [.. Enumerable.Range(1, voters).Select(number => new NodeId((uint)number)).Select(voter =>
                new Member(voter, MembershipRole.Voter, Attributes: voter.Value == witness ? MemberAttributes.Witness : default, Address: ConnectedAt(voter)))];
        Member[] listed = id.Value <= voters ? founders : [.. founders, new Member(id, MembershipRole.Learner, Address: ConnectedAt(id))];
        NodeStart start = recovery.Begin(id, new Membership(listed, isInitial: true), options, machines, incarnation.Stamp);
        Node = new Node(start, new NodePorts(this, this, this, this, this), dice.Fork(), now);
    }

    public Node Node { get; }

    public BankCode Code { get; }

    public IStateMachine Service { get; }

    public Queue<(NodeId Target, DirectoryStamp Stamp, byte[] Frame)> Outbox { get; } = [];

    public List<NodeEvent> Events { get; } = [];

    /// <summary>The response to the latest command, or null if it has not arrived.</summary>
    public (OperationOutcome Outcome, byte[] Reply)? Response { get; private set; }

    /// <summary>The response to the latest read, or null if it has not arrived.</summary>
    public ReadStatus? ReadResponse { get; private set; }

    public Replica Replica => Node.Machines!.Set.Find(ServiceName)!;

    /// <summary>The error that callers of the service get, or null if the service is available.</summary>
    public string? Outage => Replica.Outage;

    /// <summary>The index up to which the log has a hash of the service's replies.</summary>
    public long ComparedIndex => Replica.Record.Comparison.AgreedIndex;

    /// <summary>Why the service has halted, or null if it runs or is catching up.</summary>
    public MachineFault? Fault => Replica.Fault;

    /// <summary>Tests whether a peer's process is running.</summary>
    public Predicate<NodeId> IsUp { get; set; } = static _ => true;

    public bool IsSaving => _delayedSave.Request is not null || _snapshots.IsSaving;

    public void SubmitCommand(CommandBuffer command, TimeSpan now)
    {
        Response = null;
        Node.SubmitOperation(token: 1, command, now + TimeSpan.FromSeconds(10), now);
    }

    public void SubmitRead()
    {
        ReadResponse = null;
        Node.SubmitRead(token: 2, ReadConsistency.Linearizable);
    }

    /// <summary>Runs one pass of the event loop. The log and snapshot threads may fall behind, so a kill can lose their pending work.</summary>
    public void Step(TimeSpan now)
    {
        if (_delayedSave.Request is { } save && _delayedSave.Passes-- == 0)
        {
            _snapshots.Add(save);
            _delayedSave = default;
        }

        if (_log.IsDue(now) && !_dice.OneIn(3) && _log.Step(now).Ticket is > 0 and var ticket) Node.OnPersisted(ticket, now);
        while (_snapshots.HasWork && !_dice.OneIn(4))
        {
            if (_snapshots.Step() is { } result) Node.OnSnapshot(result, now);
        }

        Node.Tick(now);
        Node.Pump(now);
    }

    /// <summary>Writes the pending batches and closes the log, as the last step of a graceful stop.</summary>
    public void CloseLog(TimeSpan now)
    {
        _log.BeginStop(Node.Raft.CommitIndex);
        while (!_log.IsOver) _log.Step(now);
        Assert.True(_log.Finish());
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame) => Outbox.Enqueue((target, _stamp, frame.ToArray()));

    public bool IsConnected(NodeId peer) => IsUp(peer);

    public string ConnectedAt(NodeId peer) => $"n{peer.Value}:1";

    public void SetDirectory(in DirectoryStamp stamp) => _stamp = stamp;

    public void Submit(PersistBatch batch) => _log.Add(batch);

    public void Submit(SnapshotRequest request)
    {
        if (request is SaveRequest && _dice.OneIn(2)) _delayedSave = (request, _dice.Below(800));
        else _snapshots.Add(request);
    }

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Assert.Fail("Commands use the node's session.");

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => Response = (outcome, reply.ToArray());

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => ReadResponse = status;

    public void OnEvent(NodeEvent happened) => Events.Add(happened);
}
