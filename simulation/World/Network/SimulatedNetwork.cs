using System.Buffers.Binary;
using System.Runtime.InteropServices;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// Simulates the links between nodes, and between clients and nodes: delay, reordering, bandwidth, the nemesis's faults on individual frames, cuts (which
/// drop all frames on a set of links) and clogs (which hold them back for a time). Endpoints are numbered by position, nodes first and then clients.
/// </summary>
internal sealed class SimulatedNetwork(RunPlan plan, EventQueue queue, INemesis nemesis)
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly LinkState[,] _links = new LinkState[plan.NodeCount + plan.Workload.ClientCount, plan.NodeCount + plan.Workload.ClientCount];

    /// <summary>The number of frames so far for each combination of link, message kind and term, which <see cref="FrameName.Subject"/> encodes.</summary>
    private readonly Dictionary<long, long> _ordinals = [];
    private readonly List<CutState> _cuts = [];
    private readonly Echoes[] _echoes = [.. Enumerable.Range(0, plan.NodeCount).Select(_ => new Echoes())];
    private readonly Dictionary<(int From, MessageKind Kind), ulong> _lastRequestIds = [];
    private long _frames;
    private bool _settled;

    /// <summary>The number of frames that have been lost, duplicated, corrupted or greatly delayed so far.</summary>
    public long FaultCount { get; private set; }

    /// <summary>The rules that apply to frames by kind and link.</summary>
    public FrameRules Rules { get; } = new(queue);

    /// <summary>The observer that is notified of all events, or null if there is none.</summary>
    public IWorldWatcher? Watcher { get; set; }

    /// <summary>The script that records every frame that is lost, delayed, duplicated or corrupted, or null if nothing is recorded.</summary>
    public RunScript? Recording { get; set; }

    /// <summary>Sends a frame from one node, which runs on the given data directory, to another.</summary>
    public void Send(int from, int to, SenderDirectory sender, ReadOnlySpan<byte> frame, bool isAhead)
    {
        ref LinkState link = ref _links[from, to];
        FrameName name = NameOf(from, to, frame);
        long id = ++_frames;
        if (name.Kind is MessageKind.ReadIndexRequest or MessageKind.ForwardedCommand or MessageKind.OrderRequest)
            _lastRequestIds[(from, name.Kind.Value)] = BinaryPrimitives.ReadUInt64LittleEndian(frame[FrameFormat.OverheadBytes..]);
        bool isCut = link.Cuts > 0;
        if (isCut) link.Lost++;
        FrameFate fate = isCut ? new FrameFate(FateKind.Lost) : FateOf(name);
        Watcher?.OnSent(new SentFrame(id, name, queue.Now, fate, isCut), frame);
        if (fate.Kind != FateKind.Arrives) FaultCount++;
        if (fate.Kind == FateKind.Lost) return;
        var sent = new SimulatedFrame(frame.ToArray(), sender);
        _echoes[to].Add(name, sent);
        if (Rules.Applies(new Link(from, to), id, sent)) return;
        if (fate.Kind == FateKind.Corrupted) sent = Corrupted(sent, fate.Bit);
        bool overtakes = isAhead && plan.Network.HeartbeatsOvertake;
        TimeSpan delay = DelayOf(name) + (overtakes ? TimeSpan.Zero : Transmission(ref link, frame.Length));
        Schedule(name, id, delay + (fate.Kind == FateKind.Late ? fate.Extra : TimeSpan.Zero), sent, fate.Kind == FateKind.Corrupted, overtakes);
        if (fate.Kind == FateKind.Copied) Schedule(name, id, delay + fate.Extra, sent, isCorrupted: false, overtakes);
    }

    /// <summary>Returns the delay of a message between a client and a node, or null if the message is lost.</summary>
    public TimeSpan? Carry(int from, int to)
    {
        FrameName name = Number(new FrameName(from, to, null, 0, 0));
        FrameFate fate = FateOf(name);
        if (fate.Kind == FateKind.Arrives) return DelayOf(name);
        FaultCount++;
        return fate.Kind == FateKind.Lost ? null : DelayOf(name) + fate.Extra;
    }

    /// <summary>Returns whether a frame that would arrive now is lost. A cut also drops the frames that are already in transit.</summary>
    public bool Loses(in SimulationEvent delivery)
    {
        if (_links[delivery.From, delivery.Node].Cuts == 0) return false;
        _links[delivery.From, delivery.Node].Lost++;
        FaultCount++;
        Watcher?.OnLost(queue.Now, delivery.Number);
        return true;
    }

    /// <summary>Returns whether a frame that would arrive now is held back, and reschedules it if so.</summary>
    public bool Holds(in SimulationEvent delivery)
    {
        TimeSpan until = _links[delivery.From, delivery.Node].ClogUntil;
        if (until <= queue.Now) return false;
        _links[delivery.From, delivery.Node].Held++;
        queue.At(until, delivery);
        return true;
    }

    /// <summary>Redelivers copies of old frames.</summary>
    public void Echo(EchoStep step)
    {
        TimeSpan arrival = queue.Now;
        foreach (Echoes.Sent sent in _echoes[step.Node].Of(step))
        {
            arrival += new TimeSpan(1);
            FaultCount++;
            _frames++;
            Watcher?.OnSent(new SentFrame(_frames, sent.Name, queue.Now, FrameFate.Arrives, WasCut: false), sent.Frame.Bytes);
            queue.At(arrival, new SimulationEvent(EventKind.Deliver, step.Node, From: sent.Name.From, Number: _frames, Frame: sent.Frame));
        }
    }

    /// <summary>Delivers a forged frame before any other event.</summary>
    public void Forge(int from, int to, SimulatedFrame forged)
    {
        FrameName name = NameOf(from, to, forged.Bytes);
        long id = ++_frames;
        Watcher?.OnSent(new SentFrame(id, name, queue.Now, FrameFate.Arrives, WasCut: false), forged.Bytes);
        queue.FirstAfter(TimeSpan.Zero, new SimulationEvent(EventKind.Deliver, to, From: from, Number: id, Frame: forged));
    }

    /// <summary>Returns the id of the last request of a kind that a node has sent, or null if it has sent none.</summary>
    public ulong? LastRequestId(int from, MessageKind kind) => _lastRequestIds.TryGetValue((from, kind), out ulong id) ? id : null;

    /// <summary>Returns whether the link is currently cut.</summary>
    public bool IsCut(int from, int to) => _links[from, to].Cuts > 0;

    /// <summary>Returns whether a frame that arrives now is neither lost nor held back.</summary>
    public bool IsOpen(int from, int to) => !IsCut(from, to) && _links[from, to].ClogUntil <= queue.Now;

    /// <summary>Returns how many frames cuts have dropped on a link, and how often clogs have held a frame back.</summary>
    public (long Lost, long Held) CountHindered(Link link) => (_links[link.From, link.To].Lost, _links[link.From, link.To].Held);

    /// <summary>Cuts links, and returns the id of the cut.</summary>
    public int Cut(IReadOnlyList<Link> links)
    {
        foreach (Link link in links) _links[link.From, link.To].Cuts++;
        _cuts.Add(new CutState(links));
        return _cuts.Count - 1;
    }

    /// <summary>Heals a cut. Further calls for the same cut have no effect.</summary>
    public void Heal(int cut)
    {
        if (_cuts[cut].Healed) return;
        _cuts[cut].Healed = true;
        foreach (Link link in _cuts[cut].Links) _links[link.From, link.To].Cuts--;
    }

    /// <summary>Makes links hold back all frames until the given time.</summary>
    public void Clog(IReadOnlyList<Link> links, TimeSpan until)
    {
        foreach (Link link in links)
        {
            ref LinkState state = ref _links[link.From, link.To];
            if (until > state.ClogUntil) state.ClogUntil = until;
        }
    }

    /// <summary>Ends all cuts, clogs and frame faults. Frames that a rule was holding back are discarded.</summary>
    public void Settle()
    {
        _settled = true;
        Rules.Clear();
        HealAll();
    }

    /// <summary>Ends every cut and every clog.</summary>
    public void HealAll()
    {
        for (int i = 0; i < _cuts.Count; i++) Heal(i);
        for (int from = 0; from < plan.NodeCount; from++)
        {
            for (int to = 0; to < plan.NodeCount; to++) _links[from, to].ClogUntil = TimeSpan.Zero;
        }
    }

    private FrameFate FateOf(in FrameName name)
    {
        if (_settled) return FrameFate.Arrives;
        FrameFate fate = nemesis.FateOf(name);
        if (fate.Kind != FateKind.Arrives) Recording?.Fates.Add(name, fate);
        return fate;
    }

    /// <summary>
    /// Returns the name that identifies a frame in a script: its link, kind, term and ordinal. The term is the first field of the messages that have one,
    /// and the other messages get term 0.
    /// </summary>
    private FrameName NameOf(int from, int to, ReadOnlySpan<byte> frame)
    {
        var kind = (MessageKind)frame[FrameFormat.HeaderBytes];
        long term = kind < MessageKind.ReadIndexRequest ? BinaryPrimitives.ReadInt64LittleEndian(frame[FrameFormat.OverheadBytes..]) : 0;
        return Number(new FrameName(from, to, kind, term, 0));
    }

    private FrameName Number(in FrameName unnumbered)
    {
        ref long ordinal = ref CollectionsMarshal.GetValueRefOrAddDefault(_ordinals, unnumbered.Subject, out _);
        return unnumbered with { Ordinal = ++ordinal };
    }

    private TimeSpan DelayOf(in FrameName name) => _streams
        .Of(Concern.FrameDelay, name.Subject, name.Ordinal)
        .Between(plan.Network.DelayMin, plan.Network.DelayMax);

    /// <summary>Returns how long a frame waits for earlier frames on the link, plus its own transmission time.</summary>
    private TimeSpan Transmission(ref LinkState link, int bytes)
    {
        if (plan.Network.BytesPerSecond == 0) return TimeSpan.Zero;
        TimeSpan begin = link.BusyUntil > queue.Now ? link.BusyUntil : queue.Now;
        link.BusyUntil = begin + new TimeSpan(bytes * TimeSpan.TicksPerSecond / plan.Network.BytesPerSecond);
        return link.BusyUntil - queue.Now;
    }

    private static SimulatedFrame Corrupted(SimulatedFrame frame, int bit)
    {
        byte[] bytes = [.. frame.Bytes];
        bytes[bit / 8 % bytes.Length] ^= (byte)(1 << (bit % 8));
        return frame with { Bytes = bytes };
    }

    private void Schedule(in FrameName name, long id, TimeSpan delay, SimulatedFrame frame, bool isCorrupted, bool overtakes)
    {
        TimeSpan arrival = queue.Now + delay;
        if (plan.Network.KeepsOrder && !overtakes)
        {
            ref LinkState link = ref _links[name.From, name.To];
            if (arrival < link.LastArrival) arrival = link.LastArrival;
            link.LastArrival = arrival;
        }

        EventKind kind = isCorrupted ? EventKind.DeliverCorrupted : EventKind.Deliver;
        queue.At(arrival, new SimulationEvent(kind, name.To, From: name.From, Number: id, Frame: frame));
    }

    private struct LinkState
    {
        public int Cuts;
        public long Lost;
        public long Held;
        public TimeSpan ClogUntil;
        public TimeSpan BusyUntil;
        public TimeSpan LastArrival;
    }

    private sealed class CutState(IReadOnlyList<Link> links)
    {
        public IReadOnlyList<Link> Links { get; } = links;

        public bool Healed { get; set; }
    }
}
