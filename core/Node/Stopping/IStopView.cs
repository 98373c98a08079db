using System.ComponentModel;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Stopping;

/// <summary>What a stop asks of the world around its node.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStopView
{
    /// <summary>Every request that was accepted has been answered.</summary>
    bool IsIdle { get; }

    /// <summary>Whether a peer can be reached, as far as its connection knows: that is known long before the protocol knows it.</summary>
    bool IsConnected(NodeId peer);
}
