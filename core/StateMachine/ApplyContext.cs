using System.Text;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine;

/// <summary>What a state machine may know of a command's entry. It is the same on every node. Valid during <see cref="IStateMachine.Apply"/> only.</summary>
/// <param name="Index">Of the entry; strictly increasing, with gaps.</param>
/// <param name="Term">Of the leader that appended it.</param>
/// <param name="Time">
/// The cluster's clock when the leader appended it, in whole milliseconds since the cluster was formed. It never goes back, and stands still while all nodes
/// are down. A state machine must read no other clock.
/// </param>
public readonly record struct ApplyContext(long Index, long Term = 1, TimeSpan Time = default)
{
    /// <summary>The cluster's feature level when the entry was written.</summary>
    public FeatureLevel Level { get; init; }

    /// <summary>
    /// The version of this state machine under which the entry was written; 0: none was declared yet. Code that changes what a command does keeps the old way
    /// for older versions. See docs/guides/releases.md.
    /// </summary>
    public int Version { get; init; }

    /// <summary>Null: events go nowhere.</summary>
    internal EventBuffer? Events { get; init; }

    /// <summary>Tells this node's watchers something, once the command's effect can be read. Events are not stored.</summary>
    /// <param name="data">Copied.</param>
    public void Emit(ReadOnlySpan<byte> data) => Events?.Add(new StateMachineEvent(Index, data.ToArray()));

    /// <summary>The same with a text, as UTF-8.</summary>
    public void Emit(string text) => Events?.Add(new StateMachineEvent(Index, Encoding.UTF8.GetBytes(text)));
}
