using DEngine.Core.StateMachine;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Tests.Raw;

/// <summary>Raw nodes in simulated time, each with a wall clock that a test can set wrong. Only the node that the test chooses is elected.</summary>
internal sealed class ClockedCluster : IDisposable
{
    public static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(100), Step = TimeSpan.FromMilliseconds(5);

    private static readonly DateTimeOffset Began = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly MemoryDisk[] _disks;
    private readonly RawNode?[] _nodes;
    private readonly TimesMachine[] _machines;
    private readonly List<(TimeSpan At, RawMessage Message)> _underWay = [];
    private ulong _starts;
    private uint _candidate;

    public ClockedCluster(int nodes)
    {
        _disks = [.. Enumerable.Range(0, nodes).Select(_ => new MemoryDisk())];
        (_nodes, _machines, ClockErrors) = (new RawNode?[nodes], new TimesMachine[nodes], new TimeSpan[nodes + 1]);
    }

    public TimeSpan Now { get; private set; }

    public DateTimeOffset TrueDate => Began + Now;

    /// <summary>How far each wall clock is ahead, by node id.</summary>
    public TimeSpan[] ClockErrors { get; }

    /// <summary>The delay of every message.</summary>
    public TimeSpan Delay { get; set; }

    public long EntriesPerSnapshot { get; init; } = 100_000;

    public RawNode this[uint id] => _nodes[id - 1]!;

    public void Start(params uint[] ids)
    {
        foreach (uint id in ids)
        {
            var options = new RawNodeOptions
            {
                NodeId = id,
                Voters = [.. Enumerable.Range(1, _nodes.Length).Select(voter => (uint)voter)],
                EntriesPerSnapshot = EntriesPerSnapshot,
                WallClock = () => TrueDate + ClockErrors[id],
            };
            _nodes[id - 1] = new RawNode(options, _disks[id - 1], _machines[id - 1] = new TimesMachine(), ++_starts, Now);
        }
    }

    public void Kill(params uint[] ids)
    {
        foreach (uint id in ids)
        {
            this[id].Dispose();
            _nodes[id - 1] = null;
        }

        _underWay.Clear();
    }

    public void Elect(uint id)
    {
        _candidate = id;
        RunUntil(() => this[id].LeaderId == id);
    }

    /// <summary>Proposes a command, and returns the elapsed time and the wall-clock date that the leader's state machine received for it.</summary>
    public Times ProposeForTimes()
    {
        RawRequest request = this[_candidate].Propose(_machines[_candidate - 1].Encode(0), Now);
        RunUntil(() => request.Outcome != RawOutcome.Pending);
        Assert.Equal(RawOutcome.Done, request.Outcome);
        return TimesAt(_candidate);
    }

    /// <summary>Returns the times of the last command that a node has applied.</summary>
    public Times TimesAt(uint id) => _machines[id - 1].State;

    public void Run(TimeSpan duration)
    {
        TimeSpan end = Now + duration;
        RunUntil(() => Now >= end);
    }

    public void RunUntil(Func<bool> isDone)
    {
        for (TimeSpan end = Now + TimeSpan.FromMinutes(2); !isDone();)
        {
            Assert.True(Now < end, "It has not come to that.");
            Now += Step;
            foreach ((_, RawMessage message) in _underWay.Where(sent => sent.At <= Now)) _nodes[message.To - 1]?.Receive(message.Bytes.Span, Now);
            _underWay.RemoveAll(sent => sent.At <= Now);
            for (uint id = 1; id <= _nodes.Length; id++)
            {
                foreach (RawMessage message in _nodes[id - 1]?.Step(Now) ?? [])
                {
                    if (id == _candidate || !AsksForPreVote(message)) _underWay.Add((Now + Delay, message));
                }
            }
        }
    }

    public void Dispose()
    {
        foreach (RawNode? node in _nodes) node?.Dispose();
        foreach (MemoryDisk disk in _disks) disk.Dispose();
    }

    private static bool AsksForPreVote(RawMessage message)
    {
        Handshake.Parse(message.Bytes.Span, out ClientHello? _, out int length);
        return FrameFormat.KindOf(message.Bytes.Span[length..]) == MessageKind.PreVoteRequest;
    }

    internal sealed record Times(TimeSpan Elapsed, DateTimeOffset Date);

    private sealed class TimesMachine() : JsonStateMachine<Times, int, int>(new Times(default, default))
    {
        protected override (Times, int) Apply(Times state, int command, ApplyContext context) => (new Times(context.Time, context.UtcNow), 0);
    }
}
