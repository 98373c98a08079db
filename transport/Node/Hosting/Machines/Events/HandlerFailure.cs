namespace DEngine.Events;

/// <summary>The last failure of a handler on one node.</summary>
/// <param name="Position">Of the event.</param>
/// <param name="Attempts">How often it has failed on this node.</param>
/// <param name="Error">The type and the message of the exception.</param>
/// <param name="At">By this node's clock.</param>
internal sealed record HandlerFailure(EventPosition Position, int Attempts, string Error, DateTimeOffset At)
{
    private const int MessageLengthMax = 1000;

    public static string TextOf(Exception failure)
    {
        string message = failure.Message ?? "";
        return $"{failure.GetType().Name}: {message[..Math.Min(message.Length, MessageLengthMax)]}";
    }
}
