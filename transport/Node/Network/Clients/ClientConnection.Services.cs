using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Service;
using DEngine.Network.Requests;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Clients;

/// <content>
/// Handles reads of the application's services, from wire version 4 on. They are confirmed like other reads, and then executed outside the writing task,
/// because they run the application's code or wait for an event.
/// </content>
[SuppressMessage("Design", "CA1001", Justification = "The cancellation token source has no timer and no handle.")]
internal sealed partial class ClientConnection
{
    /// <summary>Before the read is confirmed, only authentication is checked. The permission is checked when the read is executed.</summary>
    private static readonly StoreRequest AnyServiceRead = StoreRequest.OfUser("service");

    /// <summary>Cancels the waits for events when the connection ends. The writing task creates it.</summary>
    private CancellationTokenSource? _serviceReads;

    private int _serviceReadsInProgress;

    private bool OnServiceRead(in ClientQuery message, ReadOnlySpan<byte> bytes)
    {
        if (_services.HandleServiceRead is null || ServiceRead.TryRead(bytes.ToArray()) is not { } asked) return false;
        _responses.OnRequest();
        ClientRead read = RentRead(message.Id, ClientRead.QueryLimit, bytes, default);
        read.Method = StoreMethods.Native.Of(asked);
        if (asked.Confirmation is { } confirmation)
        {
            read.Consistency = confirmation;
            PauseFor(_service.BeginRead(read));
        }
        else
        {
            Begin(read, message.Consistency);
        }

        return true;
    }

    /// <summary>
    /// Writes the response to a read of a service, or starts to execute the read. Returns null if the read will be served again once its response is ready.
    /// </summary>
    private ReadStatus? ServeServiceRead(ClientRead read, FrameBuffer frames)
    {
        if (!read.Response.IsEmpty)
        {
            _attachment.Write(read.Response.Span);
            return WriteWithAttachment(frames, new ClientAnswer(read.Id, ReadStatus.Ready), hasCapacity: false);
        }

        // A client of 0.4 sends one request for each event reader. Waiting readers may use half of the request slots, which leaves a quarter for queries.
        // Together they may use three quarters, which leaves the rest for commands.
        ServiceRead asked = ServiceRead.TryRead(read.Bytes)!;
        int quarters = asked is ServiceRead.Events { Wait.Ticks: > 0 } ? 2 : 3;
        if (Volatile.Read(ref _serviceReadsInProgress) > (long)_options.ClientRequestsInFlightMax * quarters / 4) return ReadStatus.Overloaded;
        Interlocked.Increment(ref _serviceReadsInProgress);
        CancellationToken closing = (_serviceReads ??= new CancellationTokenSource()).Token;
        _ = Task.Run(async () =>
        {
            ReadStatus status = await RespondToServiceReadAsync(read, asked, closing).ConfigureAwait(false);
            Interlocked.Decrement(ref _serviceReadsInProgress);
            DecideLocally(read, status);
        }, CancellationToken.None);
        return null;
    }

    private async Task<ReadStatus> RespondToServiceReadAsync(ClientRead read, ServiceRead asked, CancellationToken closing)
    {
        try
        {
            ServiceResponse response = await _services.HandleServiceRead!(Caller, asked, closing).ConfigureAwait(false);
            if (response is ServiceResponse.Failure failure) read.Outcome = RequestOutcomes.OfCode(failure.Code);
            ReadOnlyMemory<byte> answer = response.Encode();
            lock (_readsGate)
            {
                // The response counts against the budget until it is written, so a client that stops reading cannot fill the node's memory.
                if (_responses.IsClosed || !_readMemory.TryHold(ref _readShare, _readBytes + answer.Length)) return ReadStatus.Overloaded;
                (_readBytes, read.Response) = (_readBytes + answer.Length, answer);
            }

            return ReadStatus.Ready;
        }
        catch (OutOfMemoryException)
        {
            return ReadStatus.Overloaded;
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException)
        {
            // The client acts on these statuses: it authenticates again, or tries another node.
            return error is UnauthenticatedException ? ReadStatus.Unauthenticated : error is NoLeaderException ? ReadStatus.NoLeader : ReadStatus.Stopping;
        }
    }
}
