namespace DEngine.Events;

/// <summary>The last failure of a handler on one node.</summary>
/// <param name="Position">The position of the event.</param>
/// <param name="Attempts">The number of times that the handler has failed on this event on this node.</param>
/// <param name="Error">The type and the message of the exception.</param>
/// <param name="At">The time of the failure, by this node's clock.</param>
internal sealed record HandlerFailure(EventPosition Position, int Attempts, string Error, DateTimeOffset At)
{
    private const int MessageLengthMax = 1000;

    public static string TextOf(Exception failure)
    {
        string message = failure.Message ?? "";
        return $"{failure.GetType().Name}: {message[..Math.Min(message.Length, MessageLengthMax)]}";
    }
}
