using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.Pacing;

/// <summary>
/// Three complete nodes in simulated time. A command specifies how long it takes to check and to apply, and its node does nothing else for
/// that time. A sync takes a millisecond, and by default so does a frame.
/// </summary>
internal sealed class TimedCluster
{
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(1);

    private readonly TimeSpan _latency;
    private readonly string[] _machineNames;
    private TimeSpan _disksResumeAt;

    /// <param name="options">The options of every node.</param>
    /// <param name="latency">How long a frame takes.</param>
    /// <param name="hasIdentities">Whether the nodes form a cluster at the newest feature level, and so compare their state machines.</param>
    /// <param name="hasSecondMachine">Whether the nodes have a second state machine, for <see cref="Host.BurstForSecondMachine"/>.</param>
    public TimedCluster(NodeOptions? options = null, TimeSpan? latency = null, bool hasIdentities = false, bool hasSecondMachine = false)
    {
        _latency = latency ?? Step;
        _machineNames = hasSecondMachine ? ["work", "second"] : ["work"];
        NodeId[] ids = [new(1), new(2), new(3)];
        Hosts = [.. ids.Select(id => new Host(this, id, ids, options ?? new NodeOptions(), hasIdentities))];
        RunUntil(() => Hosts.All(host => host.Node.AppliedIndex > 0));
    }

    public Host[] Hosts { get; }

    public TimeSpan Now { get; private set; }

    public Host Leader => Hosts.Where(host => host.Node.Raft.IsLeader).MaxBy(host => host.Node.Raft.Term)!;

    public Host Follower => Hosts.First(host => !host.Node.Raft.IsLeader);

    public long Term => Hosts.Max(host => host.Node.Raft.Term);

    public void Run(double seconds)
    {
        TimeSpan end = Now + TimeSpan.FromSeconds(seconds);
        RunUntil(() => Now >= end);
    }

    /// <summary>Lets no sync finish on any node for a while.</summary>
    public void StallDisks(double seconds) => _disksResumeAt = Now + TimeSpan.FromSeconds(seconds);

    public void RunUntilCompleted(params IEnumerable<Call> calls) => RunUntil(() => calls.All(call => call.Outcome is not null));

    public void RunUntil(Func<bool> isDone)
    {
        for (TimeSpan end = Now + TimeSpan.FromSeconds(30); !isDone(); Now += Step)
        {
            Assert.True(Now < end, "It has not come to that.");
            foreach (Host host in Hosts) host.RunPass();
        }
    }

    /// <summary>An operation and its outcome.</summary>
    internal sealed class Call(ulong token, TimeSpan madeAt)
    {
        public ulong Token => token;

        public OperationOutcome? Outcome { get; private set; }

        public TimeSpan Took { get; private set; }

        public Rejection? RejectedWith { get; private set; }

        public void Respond(OperationOutcome outcome, ReadOnlySpan<byte> reply, TimeSpan now)
        {
            Assert.Null(Outcome);
            (Outcome, RejectedWith, Took) = (outcome, RejectionCodec.Read(outcome, reply), now - madeAt);
        }
    }

    internal sealed class Host : INetwork, IPersistence, ISnapshotPort, IReplySink, INodeObserver, IStateMachine
    {
        private static readonly byte[] Prefix = MachineName.ToPrefix("work");

        private readonly TimedCluster _cluster;
        private readonly PriorityQueue<Action<TimeSpan>, (TimeSpan At, long Number)> _inbox = new();
        private readonly List<Call> _calls = [];

        /// <summary>This node's clock, which is ahead of the cluster's time while the node is busy.</summary>
        private TimeSpan _clock;
        private long _arrivals;

        public Host(TimedCluster cluster, NodeId id, NodeId[] voters, NodeOptions options, bool hasIdentities)
        {
            _cluster = cluster;
            var machines = new StateMachineSet(new KeyValueStore(), [.. cluster._machineNames.Select(name => new NamedStateMachine(name, this))]);
            var members = new Membership(voters.Select(voter => new Member(voter, MembershipRole.Voter)), isInitial: hasIdentities);
            DirectoryStamp directory = hasIdentities
                ? new(new NodeIdentity(id.Value), new Incarnation(1, id.Value, FeatureLevel.Newest), HistoryId.None) : default;
            var start = new NodeStart(id, members, options, default, new RaftLog(), machines, Directory: directory);
            Node = new Node(start, new NodePorts(this, this, this, this, this) { Clock = ReadClock }, new DeterministicRandom(id.Value), default);
        }

        public Node Node { get; }

        public bool IsCutOff { get; set; }

        public int ClockReadings { get; private set; }

        /// <summary>The numbers of the commands that were applied, in order.</summary>
        public List<int> Applied { get; } = [];

        public List<MessageKind> Sent { get; } = [];

        public List<CommandStatus> Commands { get; } = [];

        public static CommandBuffer Work(int number, byte applyMs, byte checkMs = 0) =>
            CommandBuffer.Copy([.. Prefix, applyMs, checkMs, .. BitConverter.GetBytes(number)]);

        public Call[] Burst(int count, byte applyMs, byte checkMs = 0, long fence = 0) =>
            [.. Enumerable.Range(0, count).Select(number => Submit(Work(number, applyMs, checkMs), fence))];

        public Call[] BurstForSecondMachine(int count) =>
            [.. Enumerable.Range(0, count).Select(_ => Submit(CommandBuffer.Copy([.. MachineName.ToPrefix("second"), .. new byte[6]])))];

        public Call Batch(int commands, byte applyMs, string machine = "work") => Submit(
            CommandBatch.Encode(MachineName.ToPrefix(machine), [.. Enumerable.Repeat<ReadOnlyMemory<byte>>(new byte[] { applyMs, 0, 0, 0, 0, 0 }, commands)]));

        public Call Put(long fence = 0)
        {
            KeyValueCommand put = KeyValueCommand.Put("key"u8, "value"u8);
            var command = new CommandBuffer(put.Size);
            put.Write(command.Span);
            return Submit(command, fence);
        }

        public Call Submit(CommandBuffer command, long fence = 0)
        {
            var call = new Call((ulong)_calls.Count, _cluster.Now);
            TimeSpan deadline = _cluster.Now + RequestTimeout;
            _calls.Add(call);
            Post(now => Node.SubmitFenced(call.Token, command, deadline, fence, now));
            return call;
        }

        /// <summary>Runs at the beginning of the next pass.</summary>
        public void Post(Action<TimeSpan> step) => Enqueue(_cluster.Now, step);

        public void RunPass()
        {
            TimeSpan now = _cluster.Now;
            if (_clock > now || (_inbox.Count == 0 && Node.NextDeadline > now)) return;
            _clock = now;
            while (_inbox.TryPeek(out _, out (TimeSpan At, long Number) next) && next.At <= now) _inbox.Dequeue()(now);
            Node.Tick(now);
            Node.Pump(now);
        }

        public void Send(NodeId target, ReadOnlySpan<byte> frame)
        {
            Sent.Add(FrameFormat.KindOf(frame));
            Host to = _cluster.Hosts[target.Value - 1];
            byte[] copy = frame.ToArray();
            DirectoryStamp stamp = Node.Raft.Stamp.Directory == NodeIdentity.None ? default : Node.Raft.Stamp;
            if (!IsCutOff && !to.IsCutOff) to.Enqueue(_clock + _cluster._latency, now => to.Node.Deliver(Node.Id, stamp, copy, now, stamp.Incarnation));
        }

        public void Submit(PersistBatch batch)
        {
            long ticket = batch.Ticket;
            Enqueue((_clock > _cluster._disksResumeAt ? _clock : _cluster._disksResumeAt) + Step, now => Node.OnPersisted(ticket, now));
        }

        public void Submit(SnapshotRequest request) => Assert.Fail($"{request} should not be asked for");

        public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => Commands.Add(status);

        public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => _calls[(int)token].Respond(outcome, reply, _clock);

        public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => Assert.Fail("no read was submitted");

        public void OnEvent(NodeEvent happened) => Assert.IsNotType<UndecodableFrame>(happened);

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            _clock += Step * command[0];
            Applied.Add(BitConverter.ToInt32(command[2..]));
        }

        public bool CanApply(ReadOnlySpan<byte> command)
        {
            _clock += Step * command[1];
            return true;
        }

        public void Publish(long appliedIndex)
        {
        }

        public IStateCapture Capture() => throw new NotSupportedException();

        public IStateRestore BeginRestore() => throw new NotSupportedException();

        public void Restore(IStateRestore restore, long appliedIndex) => throw new NotSupportedException();

        private void Enqueue(TimeSpan at, Action<TimeSpan> step) => _inbox.Enqueue(step, (at, _arrivals++));

        private TimeSpan ReadClock()
        {
            ClockReadings++;
            return _clock;
        }
    }
}
