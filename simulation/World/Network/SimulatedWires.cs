using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// Simulates the connections of native clients. As with TCP, individual messages are never lost: if the network would lose one, the connection is reset or goes
/// silent. A process that ends resets its connections. A machine that loses power stays silent until it is running again and receives a message for a
/// connection that it does not know.
/// </summary>
/// <param name="world">The simulated world.</param>
/// <param name="plan">The plan, which determines how often connections break.</param>
/// <param name="breaks">Whether connections break at random. Otherwise only a script breaks them.</param>
internal sealed class SimulatedWires(SimulatedWorld world, RunPlan plan, bool breaks)
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly List<SimulatedWire> _wires = [];

    private TimeSpan Now => world.Queue.Now;

    /// <summary>Starts a client's connection attempt. The client is notified of the result later, or never.</summary>
    public SimulatedWire Dial(IWireUser user, int client, long connection, int endpoint)
    {
        var wire = new SimulatedWire(_wires.Count + 1, user, client, connection, endpoint);
        _wires.Add(wire);
        if (endpoint >= plan.NodeCount)
        {
            if ((endpoint - plan.NodeCount) % 2 == 0) world.Queue.After(plan.Network.DelayMin * 2, Event(wire, EventKind.WireCloses));
            return wire;
        }

        if (world.Network.Carry(EndOf(wire), endpoint) is { } delay)
            world.Queue.After(delay, new SimulationEvent(EventKind.WireHandshake, endpoint, Number: wire.Number));
        return wire;
    }

    /// <summary>Handles a connection attempt that reaches a running process.</summary>
    public void Handshake(SimulatedNode node, long number)
    {
        SimulatedWire wire = Of(number);
        if (wire.State != WireState.Dialled) return;
        wire.IncarnationNumber = node.IncarnationNumber;
        if (DelayToClient(wire) is { } arrival) world.Queue.At(arrival, Event(wire, EventKind.WireOpens));
    }

    /// <summary>
    /// Handles a connection attempt that reaches no running process. It is either rejected or, as if the machine were down too, gets no response.
    /// </summary>
    public void Reject(long number)
    {
        SimulatedWire wire = Of(number);
        if (wire.State != WireState.Dialled || _streams.Of(Concern.Wire, number, 2).Chance(0.3)) return;
        if (DelayToClient(wire) is { } arrival) world.Queue.At(arrival, Event(wire, EventKind.WireCloses));
    }

    /// <summary>Handles the arrival of the handshake at the client.</summary>
    public void Open(long number)
    {
        SimulatedWire wire = Of(number);
        if (wire.State != WireState.Dialled) return;
        wire.State = WireState.Open;
        ScheduleBreak(wire);
        wire.User.OnConnected(wire, world.IdOf(wire.Endpoint));
    }

    /// <summary>Notifies the client that the connection is closed.</summary>
    public void Close(long number)
    {
        SimulatedWire wire = Of(number);
        if (wire.State is WireState.HungUp or WireState.Closed) return;
        wire.State = WireState.Closed;
        wire.User.OnClosed(wire);
    }

    public static void HangUp(SimulatedWire wire)
    {
        if (wire.State != WireState.Closed) wire.State = WireState.HungUp;
    }

    /// <summary>Sends a client's request over an open connection.</summary>
    public void Send(SimulatedWire wire, long number)
    {
        if (wire.State == WireState.Silent && wire.IncarnationNumber == NodeOf(wire).IncarnationNumber) return;
        if (wire.State is not (WireState.Open or WireState.Silent)) return;
        if (world.Network.Carry(EndOf(wire), wire.Endpoint) is not { } delay)
        {
            Break(wire);
            return;
        }

        TimeSpan arrival = Later(Now + delay, wire.LastToNode);
        wire.LastToNode = arrival;
        world.Queue.At(arrival, new SimulationEvent(EventKind.RequestArrives, wire.Endpoint, wire.IncarnationNumber, Number: number));
    }

    /// <summary>Returns whether a message that arrived over a connection is accepted. It is not if the connection has been reset or has gone silent.</summary>
    public bool Delivers(long number) => Of(number).State is WireState.Open or WireState.HungUp;

    /// <summary>Resets a connection after a message has reached a machine that does not know that connection.</summary>
    public void OnUnknown(SimulatedNode node, long number)
    {
        if (number == 0 || node.Node is null) return;
        SimulatedWire wire = Of(number);
        if (wire.State is WireState.Open or WireState.Silent) NotifyClosed(wire);
    }

    /// <summary>Returns when a response that is sent now arrives at the client, or null if it never does.</summary>
    public TimeSpan? ResponseArrivalTime(long number)
    {
        SimulatedWire wire = Of(number);
        if (wire.State != WireState.Open) return null;
        if (DelayToClient(wire) is { } arrival) return arrival;
        Break(wire);
        return null;
    }

    /// <summary>Delivers a response to the client, if the connection is still open.</summary>
    public void OnResponse(Request request, NodeResponse response)
    {
        SimulatedWire wire = Of(request.Wire);
        if (wire.State == WireState.Open) wire.User.OnResponse(request, wire, response);
    }

    /// <summary>Handles the end of a process, with or without a power loss. The node still has the incarnation number of that process.</summary>
    public void OnProcessEnded(SimulatedNode node, bool hasPower)
    {
        foreach (SimulatedWire wire in _wires)
        {
            if (wire.Endpoint != node.Position || wire.IncarnationNumber != node.IncarnationNumber || wire.State is WireState.HungUp or WireState.Closed)
                continue;
            if (hasPower && wire.State != WireState.Silent) NotifyClosed(wire);
            wire.State = WireState.Silent;
        }
    }

    /// <summary>Performs a randomly scheduled break of a connection, unless the connection is already gone.</summary>
    public void Strike(long number, bool isReset)
    {
        SimulatedWire wire = Of(number);
        if (wire.State == WireState.Open && !world.IsSettled) world.Perform(new WireStep(wire.Client, isReset));
    }

    /// <summary>Breaks a client's connection. Returns false if the client has no open connection.</summary>
    public bool Break(WireStep step)
    {
        if (world.Clients[step.Client].Native?.Wire is not { State: WireState.Open } wire) return false;
        if (step.IsReset) Reset(wire);
        else FallSilent(wire);
        return true;
    }

    private void ScheduleBreak(SimulatedWire wire)
    {
        if (!breaks || world.IsSettled || wire.User != world.Clients[wire.Client].Native) return;
        DeterministicRandom random = _streams.Of(Concern.Wire, wire.Number, 1);
        if (!random.Chance(plan.Workload.Native.Breaks)) return;
        TimeSpan after = random.Between(new TimeSpan(1), plan.Node.Raft.ElectionTimeoutMax * (random.Chance(0.5) ? 1 : 20));
        int isReset = random.Chance(0.6) ? 1 : 0;
        world.Queue.FirstAfter(after, new SimulationEvent(EventKind.WireBreaks, From: isReset, Number: wire.Number));
    }

    /// <summary>
    /// Breaks a connection on which a message was lost permanently. The sender's machine either gives up and resets the connection, or has not noticed yet.
    /// </summary>
    private void Break(SimulatedWire wire)
    {
        if (_streams.Of(Concern.Wire, wire.Number).Chance(0.6)) Reset(wire);
        else FallSilent(wire);
    }

    private void Reset(SimulatedWire wire)
    {
        wire.State = WireState.Silent;
        NotifyClosed(wire);
    }

    private void NotifyClosed(SimulatedWire wire) => world.Queue.After(plan.Network.DelayMin, Event(wire, EventKind.WireCloses));

    private static void FallSilent(SimulatedWire wire) => wire.State = WireState.Silent;

    private SimulatedNode NodeOf(SimulatedWire wire) => world.Nodes[wire.Endpoint];

    private TimeSpan? DelayToClient(SimulatedWire wire)
    {
        if (world.Network.Carry(wire.Endpoint, EndOf(wire)) is not { } delay) return null;
        return wire.LastToClient = Later(Now + delay, wire.LastToClient);
    }

    private int EndOf(SimulatedWire wire) => plan.NodeCount + wire.Client;

    private SimulatedWire Of(long number) => _wires[(int)number - 1];

    private static SimulationEvent Event(SimulatedWire wire, EventKind kind) => new(kind, Number: wire.Number);

    private static TimeSpan Later(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
