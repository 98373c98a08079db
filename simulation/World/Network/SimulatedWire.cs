namespace DEngine.Simulation.World.Network;

/// <summary>How a client's connection ends up.</summary>
internal enum WireState : byte
{
    /// <summary>The node has not greeted yet, as far as the client knows.</summary>
    Dialled,

    Open,

    /// <summary>The client has hung up: what it had sent may still arrive, nothing comes back.</summary>
    HungUp,

    /// <summary>Nothing passes any more, and neither end is told.</summary>
    Silent,

    /// <summary>Both ends know that it is over.</summary>
    Closed,
}

/// <summary>A client's connection to a node, or to an address that is none. Messages keep their order, each way.</summary>
internal sealed class SimulatedWire(long number, IWireUser user, int client, long connection, int endpoint)
{
    public long Number { get; } = number;

    public IWireUser User { get; } = user;

    /// <summary>The client on whose machine it was dialled.</summary>
    public int Client { get; } = client;

    /// <summary>Its number at the client.</summary>
    public long Connection { get; } = connection;

    /// <summary>The node, by position; beyond the nodes: an address where there is none.</summary>
    public int Endpoint { get; } = endpoint;

    public WireState State { get; set; }

    /// <summary>The life of the node that has accepted it; -1 before.</summary>
    public int Life { get; set; } = -1;

    /// <summary>When the last message to the node arrives.</summary>
    public TimeSpan LastToNode { get; set; }

    public TimeSpan LastToClient { get; set; }
}
