using System.Buffers;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>Applies the commands of a <see cref="CommandBatch"/> to one state machine. Use it only on the event loop.</summary>
/// <param name="machine">The application's state machine.</param>
internal sealed class BatchRunner(IStateMachine machine)
{
    /// <summary>Receives one command's reply, so that a state machine gets an empty writer as it does for a single command.</summary>
    private ArrayBufferWriter<byte> _reply = new();

    /// <summary>The position of the command that is being applied. It outlasts <see cref="Apply"/> only if that command throws.</summary>
    private int? _position;

    /// <summary>Returns the position of the command that has just thrown, or null. It is returned only once, so a later failure cannot inherit it.</summary>
    public int? TakeFailedPosition()
    {
        int? position = _position;
        _position = null;
        return position;
    }

    /// <param name="context">The context of the log entry.</param>
    /// <param name="body">The body of the batch.</param>
    /// <param name="replies">Receives the <see cref="BatchReplies"/>. It must be empty.</param>
    /// <exception cref="InvalidDataException">The batch is malformed. None of its commands was applied.</exception>
    public void Apply(ApplyContext context, ReadOnlySpan<byte> body, ArrayBufferWriter<byte> replies)
    {
        if (CommandBatch.CountIn(body) == 0) throw new InvalidDataException("The entry is not a valid batch.");
        int position = 0;
        foreach (ReadOnlySpan<byte> command in CommandBatch.CommandsIn(body))
        {
            _reply.ResetWrittenCount();
            context.Events?.OnApplying();
            context.Scope?.Reset();
            _position = position;
            machine.Apply(context with { BatchPosition = position++ }, command, _reply);
            _position = null;
            BatchReplies.Append(replies, _reply.WrittenSpan);
            if (_reply.WrittenCount > NamedStateMachine.ReplyBytesMax) _reply = new ArrayBufferWriter<byte>();
        }
    }
}
