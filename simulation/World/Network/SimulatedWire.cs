namespace DEngine.Simulation.World.Network;

/// <summary>The state of a client's connection.</summary>
internal enum WireState : byte
{
    /// <summary>The client has not received the node's handshake yet.</summary>
    Dialled,

    Open,

    /// <summary>The client has closed the connection. What it sent may still arrive, but nothing comes back.</summary>
    HungUp,

    /// <summary>Nothing gets through anymore, and neither end is notified.</summary>
    Silent,

    /// <summary>Both ends know that the connection is closed.</summary>
    Closed,
}

/// <summary>A client's connection to a node, or to an address without a node. Messages stay in order in each direction.</summary>
internal sealed class SimulatedWire(long number, IWireUser user, int client, long connection, int endpoint)
{
    public long Number { get; } = number;

    public IWireUser User { get; } = user;

    /// <summary>The client from whose machine the connection was dialed.</summary>
    public int Client { get; } = client;

    /// <summary>The client's own number for the connection.</summary>
    public long Connection { get; } = connection;

    /// <summary>The position of the node. A value beyond the last node stands for an address without a node.</summary>
    public int Endpoint { get; } = endpoint;

    public WireState State { get; set; }

    /// <summary>The incarnation of the node that accepted the connection, or -1 until it is accepted.</summary>
    public int IncarnationNumber { get; set; } = -1;

    /// <summary>When the last message to the node arrives.</summary>
    public TimeSpan LastToNode { get; set; }

    public TimeSpan LastToClient { get; set; }
}
