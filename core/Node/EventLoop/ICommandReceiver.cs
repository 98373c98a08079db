using System.ComponentModel;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.EventLoop;

/// <summary>Gets what became of commands. Called on the loop thread, once for each: must not block.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ICommandReceiver
{
    /// <param name="id">As it was submitted.</param>
    /// <param name="status">What became of this attempt.</param>
    /// <param name="leader">The leader as this node knows it.</param>
    /// <param name="reply">The state machine's; valid during the call only.</param>
    void OnCommandResult(ulong id, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply);
}

/// <summary>Gets what became of an operation. Called on the loop thread, once for each: must not block.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IOperationReceiver
{
    /// <summary>Kept for the loop, which finds the operation by it.</summary>
    ulong Token { get; set; }

    /// <param name="outcome">What became of it.</param>
    /// <param name="reply">The state machine's; valid during the call only.</param>
    void OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply);
}

/// <summary>Gets leave to read. Called on the loop thread, once for each read: must not block, and reads the state machine elsewhere.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IReadReceiver
{
    /// <param name="status">Ready: the published state is recent enough from now on.</param>
    void OnReadResult(ReadStatus status);
}
