using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>What has come of one request for events. With neither a page nor an error, no node could answer, and the reader asks again.</summary>
/// <param name="Page">Its status may end the reader.</param>
/// <param name="Error">Ends the reader, whatever its position.</param>
internal readonly record struct EventAnswer(EventPage? Page, ExceptionDispatchInfo? Error)
{
    /// <summary>Before a reader asks again, when no node could answer it.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public EventPage? PageOrThrow()
    {
        Error?.Throw();
        return Page;
    }

    /// <summary>The position is all that a reader has at a node, so it can ask any node again.</summary>
    /// <remarks>It throws only once the token is cancelled.</remarks>
    [SuppressMessage("Design", "CA1031", Justification = "The readers throw it.")]
    public static async Task<EventAnswer> AskAsync(IServiceChannel channel, EventPosition after, TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            var read = new ServiceRead.Events(channel.Name, after, wait);
            ServiceAnswer answer = await channel.ReadAsync(read, consistency: null, cancellationToken).ConfigureAwait(false);
            return new EventAnswer(((ServiceAnswer.Events)answer).Page, Error: null);
        }
        catch (DEngineException passing) when (PassingErrors.OfRead(passing) && passing is not NotReadyException)
        {
            // A node that is not ready may have stopped for good, and its readers have no other end.
            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            return default;
        }
        catch (Exception error) when (!cancellationToken.IsCancellationRequested)
        {
            return new EventAnswer(Page: null, ExceptionDispatchInfo.Capture(error));
        }
    }
}
