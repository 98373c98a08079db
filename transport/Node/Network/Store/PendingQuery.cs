using DEngine.Core.EventLoop;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Network.Service;

/// <summary>A read that the <see cref="StoreService"/> is working on. It is notified once for each step, either by the event loop or immediately.</summary>
internal interface IPendingRead : IReadReceiver
{
    Caller Caller { get; }

    StoreRequest Request { get; }

    ReadConsistency Consistency { get; set; }

    /// <summary>Like <see cref="IReadReceiver.OnReadResult"/>, but not called on the event loop.</summary>
    void OnDecided(ReadStatus status);

    /// <summary>
    /// Ends a read whose caller this node cannot authorize at present. The default reports the status that sends a native client to another node.
    /// </summary>
    void OnUnconfirmed(DEngineException error) => OnDecided(ReadStatus.NoLeader);
}

/// <summary>
/// The result of a read: either the record of a get, which is null if the key is absent, or the response to a query. A get whose value may be
/// streamed from the store can have a response too.
/// </summary>
internal readonly record struct ReadResult(KeyValueRecord? Record, StoreResponse? Response)
{
    public RequestOutcome Outcome => RequestOutcomes.Of(Response?.Status ?? StoreStatus.Ok);

    /// <summary>The entry of a get, or null if the key is absent or its value has been left in the store to be streamed.</summary>
    public KeyValueEntry? Entry => Response?.Pages[0].Entries is [var entry] ? entry : Record?.ToEntry();

    /// <summary>The total size of the result's keys and values.</summary>
    public long Bytes
    {
        get
        {
            long bytes = Record is null ? 0 : Record.Key.Length + Record.Value.Length;
            for (int page = 0; page < (Response?.Pages.Count ?? 0); page++)
            {
                IReadOnlyList<KeyValueEntry> entries = Response!.Pages[page].Entries;
                for (int i = 0; i < entries.Count; i++) bytes += entries[i].Key.Length + entries[i].Value.Length;
            }

            return bytes;
        }
    }
}

/// <summary>A read whose caller holds a task. While there is no leader, it is retried until its deadline.</summary>
internal sealed class PendingQuery<T>(
    StoreService service, Caller caller, StoreRequest request, ReadConsistency consistency, Func<ReadResult, T> resultOf, CancellationToken cancellationToken)
    : PendingRequest<T>(cancellationToken), IPendingRead, IAbandonable, IDecidedResponse
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);

    private readonly TimeSpan _deadline = service.NextDeadline;

    /// <summary>The status that the event loop has decided, or null if the read is to be retried when it next runs.</summary>
    private ReadStatus? _status;

    public Caller Caller => caller;

    public StoreRequest Request => request;

    private ReadOnlyMemory<byte> KeyOfRequest => request.Query is null ? request.Bytes : StoreMethods.KeyOf(request.Query);

    public ReadConsistency Consistency { get; set; } = consistency;

    /// <summary>Whether this object records the request in the metrics, as it does for a request of the embedding application.</summary>
    public bool IsCounted { get; init; }

    /// <summary>The scope of a streamed response, or null if all entries are read into memory.</summary>
    public ResponseScope? Scope { get; init; }

    public Call<T> Begin()
    {
        if (!service.Loop.Admits(Consistency))
        {
            if (Consistency != ReadConsistency.Eventual && service.Errors.Rejection() is { } rejection) return Reject(rejection);
            if (CancellationToken.IsCancellationRequested) return Reject(new OperationCanceledException(CancellationToken));
            Span = service.StartSpan(EngineActivities.Read)?.SetTag(EngineActivities.ConsistencyTag, Consistency.ToString());
        }

        _ = service.BeginRead(this);
        if (!Task.IsCompleted) Listen();
        return Call;
    }

    void IAbandonable.Abandon() => Fail(new NotReadyException("This node has stopped."));

    void IReadReceiver.OnReadResult(ReadStatus status)
    {
        _status = status;
        service.Responses.Add(this);
    }

    public void OnDecided(ReadStatus status)
    {
        EngineActivities.End(Span, status, ReadStatus.Ready);
        try
        {
            // A caller that has canceled may be reusing its key's buffer.
            if (Task.IsCompleted) EndCancelled();
            else if (status == ReadStatus.Ready) Read();
            else if (!WaitsForLeader(status)) Fail(ErrorOf(status), status);
        }
#pragma warning disable CA1031 // An exception from the read fails only this caller's request.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Fail(error, ReadStatus.Unreadable);
        }
    }

    void IPendingRead.OnUnconfirmed(DEngineException error)
    {
        if (Task.IsCompleted) OnDecided(ReadStatus.NoLeader);
        else Fail(error, ReadStatus.NoLeader);
    }

    void IDecidedResponse.Run()
    {
        if (_status is { } status) OnDecided(status);
        else service.Confirm(this);
    }

    protected override void OnCancelled() => Fail(new OperationCanceledException(CancellationToken));

    private void Read()
    {
        ReadResult read = service.Read(caller, request, Scope);
        if (service.FinishRead(this, read) is not { } status) return;
        if (status != ReadStatus.Ready)
        {
            Fail(ErrorOf(status), status);
            return;
        }

        T result = resultOf(read);
        End();
        if (IsCounted) Count(read.Outcome, read.Bytes, KeyOfRequest);
        Complete(result);
    }

    private Call<T> Reject(Exception error)
    {
        Count(RequestOutcomes.Of(error), bytes: 0, KeyOfRequest);
        return Threads.Call.Failed<T>(error);
    }

    private void EndCancelled()
    {
        End();
        Count(RequestOutcome.Cancelled, bytes: 0, key: default);
    }

    private void Count(RequestOutcome outcome, long bytes, ReadOnlyMemory<byte> key)
    {
        if (IsCounted)
            service.Requests.Record(StoreMethods.Embedded.Of(request), outcome, service.NextDeadline - _deadline, bytes, new KnownSubject(caller, key));
    }

    private bool WaitsForLeader(ReadStatus status)
    {
        if (ReadRetry.After(status, isElsewhere: false, _deadline, service.Now) != ReadStep.Again || service.Errors.Rejection() is not null) return false;
        _status = null;
        TimerThread.Shared.Once(RetryInterval, static query => ((PendingQuery<T>)query!).AskAgain(), this);
        return true;
    }

    private void AskAgain() => service.Responses.Post(this);

    private DEngineException ErrorOf(ReadStatus status) => status switch
    {
        ReadStatus.Unauthenticated => AccessGate.RejectionOf(caller, AccessCheckResult.Unauthenticated, request),
        ReadStatus.PermissionDenied => AccessGate.RejectionOf(caller, AccessCheckResult.Denied, request),
        _ => service.Errors.Of(status),
    };

    private void Fail(Exception error, ReadStatus status)
    {
        EngineActivities.End(Span, status, ReadStatus.Ready);
        End();
        Count(RequestOutcomes.Of(error), bytes: 0, KeyOfRequest);
        Fail(error);
    }
}
