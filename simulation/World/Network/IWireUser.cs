using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.World.Network;

/// <summary>The client's end of a <see cref="SimulatedWire"/>.</summary>
internal interface IWireUser
{
    void OnConnected(SimulatedWire wire, NodeId node);

    void OnClosed(SimulatedWire wire);

    void OnResponse(Request request, SimulatedWire wire, NodeResponse response);
}
