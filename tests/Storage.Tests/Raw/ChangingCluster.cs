using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;
using OwnIo;

namespace DEngine.Storage.Tests.Raw;

/// <summary>
/// Five raw nodes, three of which form the initial cluster, on a network with loss, delays and partitions. Records the callers' results.
/// </summary>
internal sealed class ChangingCluster(int seed) : IDisposable
{
    public static readonly uint[] All = [1, 2, 3, 4, 5];

    private readonly Random _random = new(seed);
    private readonly Dictionary<uint, SimulatedDisk> _disks = [];
    private readonly SortedDictionary<uint, (RawNode Node, Counter Counter)> _running = [];
    private readonly List<(TimeSpan At, uint From, RawMessage Message)> _underWay = [];
    private readonly List<(RawRequest Request, Counter Counter, bool IsRead, TimeSpan Began)> _pending = [];
    private readonly HashSet<uint> _joiners = [4, 5];
    private DeterministicRandom _power = new((ulong)seed);
    private HashSet<uint> _side = [];

    public TimeSpan Now { get; private set; }

    public bool HasFaults { get; set; }

    /// <summary>
    /// Each addition of 1 with the sum that it returned, and each read with the sum that it saw. The sum of an unknown outcome is null.
    /// </summary>
    public List<(bool IsRead, TimeSpan Began, TimeSpan Ended, long? Sum)> History { get; } = [];

    public RawNode this[uint id] => _running[id].Node;

    public void Start(uint id)
    {
        RawNodeOptions options = new()
        {
            NodeId = id,
            Voters = [1, 2, 3],
            IsJoining = _joiners.Contains(id),
            EntriesPerSnapshot = 40,
            ElectionTimeout = TimeSpan.FromMilliseconds(300),
        };
        IDisk disk = _disks[id] = _disks.GetValueOrDefault(id) ?? new SimulatedDisk();
        Counter counter = new();
        _running[id] = (new RawNode(options, disk, counter, (ulong)_random.NextInt64(), Now), counter);
    }

    public void Wipe(uint id)
    {
        this[id].Dispose();
        _disks.Remove(id);
        _joiners.Add(id);
        Start(id);
    }

    /// <summary>
    /// Retries an admin request at random nodes until it is done. Faults pause if that takes long, because it needs a responsive majority.
    /// </summary>
    public void SubmitAdminRequest(Func<RawNode, TimeSpan, RawRequest> adminRequest)
    {
        TimeSpan began = Now;
        bool hadFaults = HasFaults;
        for (RawRequest? request = null; request?.Outcome != RawOutcome.Done; Step())
        {
            Assert.True(Now - began < TimeSpan.FromMinutes(2), $"The order has not been done: {request?.Reason}");
            HasFaults = hadFaults && Now - began < TimeSpan.FromSeconds(15);
            if (request?.Outcome != RawOutcome.Pending) request = adminRequest(this[AnyNode()], Now);
        }

        HasFaults = hadFaults;
    }

    public void Run(TimeSpan duration)
    {
        for (TimeSpan end = Now + duration; Now < end;) Step();
    }

    /// <summary>Stops the nodes, and records the outcomes of the pending requests.</summary>
    public void Dispose()
    {
        foreach ((RawNode node, _) in _running.Values) node.Dispose();
        RecordResponses();
    }

    private uint AnyNode() => All[_random.Next(All.Length)];

    private void Step()
    {
        Now += TimeSpan.FromMilliseconds(5);
        if (!HasFaults) _side = [];
        else if (_random.Next(300) == 0) _side = [.. All.Where(_ => _random.Next(4) == 0)];
        else if (_random.Next(500) == 0) Crash(AnyNode());

        if (_random.Next(4) == 0)
        {
            ((RawNode node, Counter counter), bool isRead) = (_running[AnyNode()], _random.Next(2) == 0);
            _pending.Add((isRead ? node.Read() : node.Propose(counter.Encode(1), Now), counter, isRead, Now));
        }

        foreach ((_, uint from, RawMessage message) in _underWay.Where(sent => sent.At <= Now))
        {
            if (_side.Contains(from) == _side.Contains(message.To)) this[message.To].Receive(message.Bytes.Span, Now);
        }

        _underWay.RemoveAll(sent => sent.At <= Now);
        foreach ((uint id, (RawNode node, _)) in _running.Where(running => running.Value.Node.NextStepAt <= Now))
        {
            foreach (RawMessage message in node.Step(Now))
            {
                for (int copies = HasFaults && _random.Next(15) == 0 ? 2 * _random.Next(2) : 1; copies > 0; copies--)
                    _underWay.Add((Now + TimeSpan.FromMilliseconds(HasFaults ? _random.Next(25) : 0), id, message));
            }
        }

        RecordResponses();
    }

    private void Crash(uint id)
    {
        _disks[id].PowerLoss(ref _power, PowerLossPolicy.Shuffle);
        this[id].Dispose();
        Start(id);
    }

    private void RecordResponses()
    {
        foreach ((RawRequest request, Counter counter, bool isRead, TimeSpan began) in _pending)
        {
            if (request.Outcome == RawOutcome.Done) History.Add((isRead, began, Now, isRead ? counter.State : counter.DecodeReply(request.Reply.Span, out _)));
            else if (request.Outcome == RawOutcome.Unknown && !isRead) History.Add((false, began, TimeSpan.MaxValue, null));
        }

        _pending.RemoveAll(static pending => pending.Request.Outcome != RawOutcome.Pending);
    }
}
