using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>Creates the errors that the callers of a service get, with the same messages on every front end.</summary>
internal static class ServiceErrors
{
    public static DEngineException UpgradeRequired() => Rejection.ServicesNeedUpgrade.ToException();

    /// <exception cref="InvalidRequestException">The JSON of the message is too long.</exception>
    public static void CheckLength(string message, int bytes, int bytesMax)
    {
        if (bytes > bytesMax)
            throw new InvalidRequestException(
                $"{message} has {bytes} bytes as JSON; at most {bytesMax} are allowed (raft.limits.max_value_bytes).", ErrorCodes.TooLarge);
    }

    /// <exception cref="InvalidRequestException">The text cannot be an idempotency key.</exception>
    public static void CheckKey(string idempotencyKey)
    {
        if (!ServiceCommand.IsKey(idempotencyKey))
            throw new InvalidRequestException($"An idempotency key must be 1 to {ServiceCommand.KeyBytesMax} bytes of valid Unicode.");
    }

    /// <summary>Extracts the JSON reply from the response to a command that is in the log, or throws the error that the response reports.</summary>
    public static ReadOnlyMemory<byte> ReplyIn(ReadOnlyMemory<byte> response, string message) => ServiceReply.TryRead(response) switch
    {
        { Status: ServiceStatus.Ok } reply => reply.Body,
        { Status: ServiceStatus.Failed } reply => throw HandlerThrew(message, reply.Text),
        { Status: ServiceStatus.Deferred } reply => throw new UnknownOutcomeException(reply.Text),
        { Body.IsEmpty: false } => throw new InvalidRequestException(
            "A command with this idempotency key has already been applied, and its reply is no longer kept, because newer replies needed the space. "
            + $"This {message} command has not run. Do not resend it with a new key: query the service to see what the first command did."),
        { } => throw new InvalidRequestException(
            $"This idempotency key has been used for another command, and that first command was applied. This {message} command differs from it, "
            + "and has not run. Resend the first command with this key to get its reply, or query the service to see what it did."),

        // The entry has a feature level without services, so the store has rejected it.
        null => throw UpgradeRequired(),
    };

    /// <param name="message">The name of the command or query.</param>
    /// <param name="thrown">See <see cref="ServiceStatus.Failed"/>.</param>
    public static ApplyFailedException HandlerThrew(string message, string thrown)
    {
        string[] parts = thrown.Split(": ", 2);
        return new ApplyFailedException($"The handler of {message} threw an exception, and nothing was changed. {thrown}")
        {
            ExceptionType = parts[0],
            ExceptionMessage = parts.ElementAtOrDefault(1),
        };
    }

    /// <summary>Recreates the exception that a node has sent.</summary>
    public static Exception Of(ServiceResponse.Failure failure, ServiceRead read) => failure.Code switch
    {
        ServiceResponse.Failure.HandlerThrew => HandlerThrew((read as ServiceRead.Query)?.Message ?? read.Service, failure.Message),
        ErrorCodes.Halted => new StateMachineHaltedException(failure.Message),
        ErrorCodes.Overloaded => new OverloadedException(failure.Message),
        ErrorCodes.StorageFull => new StorageFullException(failure.Message),
        ErrorCodes.PermissionDenied => new PermissionDeniedException(failure.Message),
        _ => new InvalidRequestException(failure.Message, failure.Code) { IsConfidential = true },
    };

    /// <param name="service">The name of the service.</param>
    /// <param name="after">The reader's position.</param>
    /// <param name="page">The page, whose status is not Ok.</param>
    public static EventsLostException EventsLost(string service, EventPosition after, EventPage page)
    {
        bool hasHistoryChanged = page.Status != EventPageStatus.Lost;
        string cause = hasHistoryChanged
            ? $"The service \"{service}\" has no event {after}: this is a different cluster, or it has been restored, or it has dropped log entries to "
                + "continue after a majority of the voters lost data, so "
                + "events that were already read may have been rolled back."
            : $"The service \"{service}\" no longer retains the events that follow {after}: it retains only those after {page.Next}.";
        return new EventsLostException($"{cause} Get the newest event position, query the service's state, and continue reading from that position.")
        {
            KeptAfter = page.Next,
            HasHistoryChanged = hasHistoryChanged,
        };
    }
}
