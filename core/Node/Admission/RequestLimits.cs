using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.Service;

/// <summary>Validates the requests that a client has encoded against the node's limits, which the client may not know.</summary>
internal sealed class RequestLimits(TxnRules rules)
{
    /// <summary>Returns the reason why a query from the network is rejected, or null if it is valid.</summary>
    public RequestError? ErrorOf(StoreQuery query) => query switch
    {
        StoreQuery.Ranges ranges when ranges.Queries.Count > rules.PartsMax =>
            new(RequestErrorKind.TooManyOperations, $"A query can have at most {rules.PartsMax} ranges."),
        StoreQuery.Ranges ranges => ranges.Queries.Select(range => rules.Validate(range.Keys)).FirstOrDefault(static error => error is not null),
        StoreQuery.Evaluate evaluate => rules.Validate(evaluate.Transaction),
        StoreQuery.Lease { KeysAfter: { IsEmpty: false } after } => rules.ValidateKey(after.Length),
        _ => null,
    };

    /// <summary>Returns whether a command from the network may enter the log.</summary>
    public bool MayPropose(EntryKind kind, ReadOnlySpan<byte> payload) => RejectionOf(kind, payload) is null;

    /// <summary>
    /// Like <see cref="MayPropose"/>, but for a node that calls <see cref="RejectionOfTransaction"/> itself, so that a transaction is parsed only once.
    /// </summary>
    public bool MaySubmit(EntryKind kind, ReadOnlySpan<byte> payload) =>
        kind == EntryKind.Command && SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) && StoreCommand.IsTransaction(envelope.Command)
            ? envelope.Command.Length <= rules.TransactionBytesMax
            : MayPropose(kind, payload);

    /// <summary>Returns the reason why a transaction may not enter the log, or null if it may or the command is not a transaction.</summary>
    /// <param name="command">The command of a write.</param>
    /// <param name="parser">The event loop's parser, or null if the node has no store.</param>
    public Rejection? RejectionOfTransaction(in UnwrappedCommand command, CommandParser? parser)
    {
        if (!StoreCommand.IsTransaction(command.Body)) return null;
        parser?.Begin(command.Payload);
        return RejectionOf(parser is null ? StoreCommand.TryRead(command.Body) : parser.Read(command.Body));
    }

    /// <summary>Returns the reason why a command from the network may not enter the log, or null if it may.</summary>
    public Rejection? RejectionOf(EntryKind kind, ReadOnlySpan<byte> payload)
    {
        if (kind == EntryKind.RegisterSession) return payload.IsEmpty ? null : Rejection.Unreadable;
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return Rejection.Unreadable;
        if (envelope.Closes) return null;
        if (ServiceCommand.TryFind(envelope.Command, out ReadOnlySpan<byte> named))
            return CallerMark.IsIn(envelope.Command) ? Rejection.Unreadable : RejectionOfCall(named);
        if (AccessCommand.IsIn(envelope.Command))
            return AccessCommand.TryRead(envelope.Command) is not { } change ? Rejection.Unreadable
                : change.NamesKeys ? Reject(rules.Validate(change.Keys)) : null;
        if (StoreCommand.IsIn(envelope.Command)) return RejectionOfStoreCommand(envelope.Command);
        if (!KeyValueCommand.TryRead(envelope.Command, out KeyValueCommand command)) return Rejection.Unreadable;
        return Reject((command.Key.IsEmpty ? null : rules.ValidateKey(command.Key.Length))
            ?? rules.ValidateValue(Math.Max(command.Value.Length, command.Expected.Length)));
    }

    private static Rejection? Reject(RequestError? error) => error is null ? null : Rejection.BeyondLimits(error.Message);

    /// <summary>
    /// Accepts only a remote call. The other kinds of <see cref="ServiceCommand"/> are exempt from permission checks, so only a node may write them.
    /// </summary>
    private Rejection? RejectionOfCall(ReadOnlySpan<byte> named) =>
        NamePrefix.IsValid(NamePrefix.NameIn(named)) && ServiceCommand.TryRead(NamePrefix.After(named).ToArray()) is ServiceCommand.Call { IsRemote: true } call
            ? Reject(rules.ValidateValue(call.Json.Length)) : Rejection.Unreadable;

    private Rejection? RejectionOfStoreCommand(ReadOnlySpan<byte> command) => command.Length > rules.TransactionBytesMax
        ? Rejection.BeyondLimits($"The request has {command.Length} bytes; at most {rules.TransactionBytesMax} are allowed (raft.limits).")
        : RejectionOf(StoreCommand.TryRead(command));

    private Rejection? RejectionOf(StoreCommand? command) => command switch
    {
        null or StoreCommand.Maintain => Rejection.Unreadable,
        StoreCommand.Transact transact => Reject(rules.ValidateShape(transact.Transaction)),
        _ => null,
    };
}
