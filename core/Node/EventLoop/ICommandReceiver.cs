using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.EventLoop;

/// <summary>Receives the results of commands. It is called on the event loop, once for each command, and must not block.</summary>
internal interface ICommandReceiver
{
    /// <param name="id">The ID with which the command was submitted.</param>
    /// <param name="status">The result of this attempt.</param>
    /// <param name="leader">The leader as this node knows it.</param>
    /// <param name="reply">The state machine's reply. It is valid only during the call.</param>
    void OnCommandResult(ulong id, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply);
}

/// <summary>Receives the result of an operation. It is called on the event loop, once for each operation, and must not block.</summary>
internal interface IOperationReceiver
{
    /// <summary>A value that is stored for the event loop, which uses it to find the operation.</summary>
    ulong Token { get; set; }

    /// <param name="outcome">The outcome of the operation.</param>
    /// <param name="reply">The state machine's reply. It is valid only during the call.</param>
    void OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply);
}

/// <summary>
/// Is notified when a read may proceed. It is called on the event loop, once for each read. It must not block, and must read the state machine on another
/// thread.
/// </summary>
internal interface IReadReceiver
{
    /// <param name="status">The result. Ready means that the published state is recent enough from now on.</param>
    void OnReadResult(ReadStatus status);
}
