using System.Diagnostics.CodeAnalysis;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Thrown by a read of a store that has released its contents (<see cref="IStore.Release"/>). It derives from the exception of a closed store, so every reader
/// that handles a stopped node also reports this one as unavailable.
/// </summary>
[SuppressMessage("Design", "CA1032", Justification = "It has one cause and one message.")]
internal sealed class StoreReleasedException() : ObjectDisposedException(
    objectName: null, "This node cannot read its store while it replaces the store with a snapshot from the leader. Use another node, or retry later.");
