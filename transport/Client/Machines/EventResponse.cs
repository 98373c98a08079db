using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>The result of one request for events. If it has neither a page nor an error, no node could respond, and the reader retries.</summary>
/// <param name="Page">The page of events. Its status may end the reader.</param>
/// <param name="Error">An error that ends the reader, whatever its position.</param>
internal readonly record struct EventResponse(EventPage? Page, ExceptionDispatchInfo? Error)
{
    /// <summary>The delay before a reader retries when no node could respond.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public EventPage? PageOrThrow()
    {
        Error?.Throw();
        return Page;
    }

    /// <summary>Requests the events after a position. The position is a reader's only state, so it can retry on any node.</summary>
    /// <remarks>It throws only after the token has been canceled.</remarks>
    [SuppressMessage("Design", "CA1031", Justification = "The exception is passed to the readers, which rethrow it.")]
    public static async Task<EventResponse> AskAsync(IServiceChannel channel, EventPosition after, TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            var read = new ServiceRead.Events(channel.Name, after, wait);
            ServiceResponse response = await channel.ReadAsync(read, consistency: null, cancellationToken).ConfigureAwait(false);
            return new EventResponse(((ServiceResponse.Events)response).Page, Error: null);
        }
        catch (DEngineException transient) when (TransientErrors.IsTransientForRead(transient) && transient is not NotReadyException)
        {
            // NotReadyException is not retried, because the node may have stopped permanently, and nothing else would end its readers.
            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            return default;
        }
        catch (Exception error) when (!cancellationToken.IsCancellationRequested)
        {
            return new EventResponse(Page: null, ExceptionDispatchInfo.Capture(error));
        }
    }
}
