using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Core.EventLoop;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Quotas;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Network.Service;

/// <summary>
/// The request service through which every front end reaches the event loop and the store, to execute commands, run queries and watch. The loop decides when a
/// state may be read, and another thread reads it. No call needs a free thread pool thread to complete. Thread-safe.
/// </summary>
internal sealed class StoreService
{
    private readonly IKeyValueReader _reader;
    private readonly MonotonicClock _clock;

    /// <param name="loop">The event loop, which must not have been started yet.</param>
    /// <param name="reader">Serves gets and scans.</param>
    /// <param name="clock">The event loop's clock.</param>
    /// <param name="errors">Creates the exceptions for failed requests, and holds the request timeout.</param>
    /// <param name="audit">Is notified of every authentication and every denied request.</param>
    public StoreService(NodeLoop loop, IKeyValueReader reader, MonotonicClock clock, RequestErrors errors, AuditLog audit)
    {
        (Loop, _reader, _clock, Errors) = (loop, reader, clock, errors);
        Access = new AccessGate(loop, CatchUpAsync, audit);
        Rates = new RequestRates(this);
        loop.CredentialCache.UnixMs = static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        loop.OnFlushResponses += FlushResponses;
    }

    public NodeLoop Loop { get; }

    public AccessGate Access { get; }

    public RequestRates Rates { get; }

    public RequestErrors Errors { get; }

    public ResponseQueue Responses { get; } = new();

    public UnappliedWrites Unapplied { get; } = new();

    /// <summary>The index of the store's state that readers see.</summary>
    public long AppliedIndex => Store?.Newest.AppliedIndex ?? 0;

    /// <summary>The node's ID, which is added to trace spans as a tag.</summary>
    public uint Node { get; init; }

    /// <summary>The store, which serves the queries other than gets and scans, or null if the node has no store.</summary>
    public IStore? Store { get; init; }

    /// <summary>The node's limits on keys, values and transactions.</summary>
    public KeyValueRequests Limits { get; init; } = new(KeyValueLimits.MaxKeyBytes, KeyValueLimits.DefaultValueBytesMax);

    /// <summary>The same limits as <see cref="Limits"/>, for requests that arrive already encoded.</summary>
    public RequestLimits EncodedRequestLimits => field ??= new RequestLimits(Limits.Rules);

    public ReadRule Reads { get; init; } = new(ReadConsistency.Linearizable, AllowsOverride: true);

    /// <summary>Counts the requests of every front end.</summary>
    public RequestMeter Requests { get; init; } = new();

    /// <summary>The number of reads so far, indexed by consistency. It excludes those counted in <see cref="RequestMeter.SynchronousGets"/>.</summary>
    public long[] ReadCounts { get; init; } = new long[Enum.GetValues<ReadConsistency>().Length];

    /// <summary>
    /// Called with the revision of a range response that was aborted while it was being sent, because its read view was revoked and its revision was compacted.
    /// </summary>
    public Action<long>? OnResponseCompacted { get; init; }

    /// <summary>Runs a watch, which ends only with an exception.</summary>
    public Func<StoreService, RequestContext, WatchRequest, CancellationToken, IAsyncEnumerable<WatchBatch>> Watches { get; init; } =
        static (_, _, _, _) => throw RequestErrors.NoStore();

    /// <summary>Whether the store keeps a history. It is false below feature level 0.2.</summary>
    public bool HasHistory => Store?.Newest.Header.HasHistory == true;

    public TimeSpan Now => _clock.Now;

    /// <summary>The deadline of a request that starts now.</summary>
    public TimeSpan NextDeadline => _clock.Now + Errors.Timeout;

    /// <summary>Executes a command through the node's own session. While authentication is enabled, the command is prefixed with its caller.</summary>
    public Call<T> ExecuteAsync<T>(in RequestContext context, CommandBuffer command, ReplyForm<T> form, CancellationToken cancellationToken) =>
        Access.IsEnabled && form.RequiresAuthorization
            ? AdmitAndExecuteAsync(context, command, form, cancellationToken)
            : new PendingWrite<T>(this, context, command, form, cancellationToken).Submit();

    /// <summary>
    /// Handles a command that was denied when it was applied. If the command had no caller, because this node did not know that authentication is enabled, it
    /// is submitted again with its caller.
    /// </summary>
    public async Call<T> ExecuteAgainAsync<T>(
        RequestContext context, CommandBuffer command, AccessCheckResult result, ReplyForm<T> form, CancellationToken cancellationToken)
    {
        if (CallerMark.IsIn(command.Span)) throw Access.Reject(context.Caller, result, RequestOf(command));
        if (context.Caller == Caller.Trusted) return await Submit(context, CallerMark.Trusted, command, form, cancellationToken).ConfigureAwait(false);
        CallerMark mark = await Access.DemandAgainAsync(context.Caller, result, RequestOf(command), cancellationToken).ConfigureAwait(false);
        return await Submit(context, mark, command, form, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Executes a get or a query.</summary>
    /// <param name="context">The caller's request context.</param>
    /// <param name="request">The request. Its bytes must not change until the call has completed.</param>
    /// <param name="asked">The requested consistency, or null for the node's default.</param>
    /// <param name="resultOf">Converts the result. It runs on the thread that performed the read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Call<T> QueryAsync<T>(
        in RequestContext context, in StoreRequest request, ReadConsistency? asked, Func<ReadResult, T> resultOf, CancellationToken cancellationToken) =>
        QueryInScopeAsync(context, request, (ResponseScope?)request.Query?.Memory, asked, resultOf, cancellationToken);

    /// <summary>Executes a get or a query for a front end that streams its response. Entries that exceed the scope's memory stay in the store.</summary>
    public Call<T> QueryInScopeAsync<T>(
        in RequestContext context, in StoreRequest request, ResponseScope? scope,
        ReadConsistency? asked, Func<ReadResult, T> resultOf, CancellationToken cancellationToken) =>
        Rates.Count(context) is { } rejection ? Rates.RejectAsync<T>(rejection, DelayedRejections.BytesOf(request), cancellationToken)
        : new PendingQuery<T>(
            this, context.Caller, request with { StaysLocal = context.ReadsOwnWrites && asked == ReadConsistency.Eventual },
            CountRead(Reads.Of(asked, context.InsistsOnConsistency)), resultOf, cancellationToken)
        {
            IsCounted = context.CountedAs is not null,
            Scope = scope,
        }.Begin();

    /// <summary>Tries to serve a get without the event loop or the disk. Returns false if the get needs <see cref="QueryAsync"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryGet(in RequestContext context, ReadOnlyMemory<byte> key, ReadConsistency? asked, out KeyValueRecord? found)
    {
        ReadConsistency consistency = Reads.Of(asked, context.InsistsOnConsistency);
        found = null;

        // A read from memory cannot fail, so the callers need no try block.
        if (Store is not { } store || !Loop.Admits(consistency) || !store.TryGetWithoutView(key.Span, out found)) return false;
        if (Access.State is { IsEnabled: true } accessState
            && (!Admission.Of(accessState, context.Caller, StoreRequest.Get(key)).IsAllowed || Rates.Count(context) is not null)) return false;
        if (context.CountedAs is null) CountRead(consistency);
        else Requests.RecordSynchronousGet(consistency, key, found?.Value.Length ?? 0);
        return true;
    }

    /// <summary>Counts an embedded request that is neither a command nor a query of the store, or that was rejected before it became one.</summary>
    /// <param name="context">The request's context. Nothing is counted for a front end that counts its own requests.</param>
    /// <param name="method">The method of the embedded front end that was called.</param>
    /// <param name="error">The error, or null if the request succeeded.</param>
    /// <param name="startedAt">When the request started, as given by <see cref="Now"/>.</param>
    /// <param name="key">The key that the request names.</param>
    public void Count(in RequestContext context, RequestMethod method, Exception? error, TimeSpan startedAt, ReadOnlyMemory<byte> key = default)
    {
        if (context.CountedAs == RequestFrontEnd.Embedded)
            Requests.Record(method, error is null ? RequestOutcome.Ok : RequestOutcomes.Of(error),
                Now - startedAt, key.Length, new KnownSubject(context.Caller, key));
    }

    public IAsyncEnumerable<WatchBatch> WatchAsync(in RequestContext context, WatchRequest request, CancellationToken cancellationToken) =>
        Watches(this, context, request, cancellationToken);

    /// <summary>Completes when the published state is recent enough for a read with the given consistency. The caller then performs the read itself.</summary>
    public Call<bool> ConfirmAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        Loop.Admits(CountRead(consistency)) ? new(true) : WaitForLoopAsync(consistency, cancellationToken);

    /// <summary>
    /// Completes when this node has applied everything that was committed at the time of the call. It does not use the read lease, because a lease can remain
    /// valid after the majority is lost.
    /// </summary>
    public Call<bool> CatchUpAsync(CancellationToken cancellationToken) => WaitForLoopAsync(ReadConsistency.Linearizable, cancellationToken);

    public ReadConsistency CountRead(ReadConsistency consistency)
    {
        Interlocked.Increment(ref ReadCounts[(int)consistency]);
        return consistency;
    }

    /// <summary>
    /// Starts a read. After the read has been notified with <see cref="ReadStatus.Ready"/>, its owner calls <see cref="Read"/> and <see cref="FinishRead"/> as
    /// soon as it has capacity.
    /// </summary>
    /// <returns>A call that completes when the caller's permissions have been checked.</returns>
    public Call<bool> BeginRead(IPendingRead read)
    {
        if (Access.IsEnabled && read.Caller != Caller.Trusted) return AdmitAndConfirmAsync(read);
        Confirm(read);
        return new(true);
    }

    public void Confirm(IPendingRead read)
    {
        if (Loop.Admits(read.Consistency)) read.OnDecided(ReadStatus.Ready);
        else if (Loop.TrySubmitRead(read, read.Consistency) is not PostResult.Accepted and var posted)
            read.OnDecided(posted == PostResult.Full ? ReadStatus.Overloaded : ReadStatus.Stopping);
    }

    /// <summary>
    /// Executes a get or a query against the newest published state. With a scope, which holds the resources of a streamed response, entries may be
    /// left in the store until they are sent. Never call it on the event loop.
    /// </summary>
    /// <exception cref="NotReadyException">The store has been closed.</exception>
    /// <exception cref="IOException">A value is on disk and cannot be read.</exception>
    public ReadResult Read(Caller caller, in StoreRequest request, ResponseScope? scope = null)
    {
        try
        {
            if (request.Kind == StoreRequestKind.Get)
                return scope is not null
                    ? Get(request.Bytes, scope)
                    : new(_reader.TryGet(request.Bytes.Span, out KeyValueRecord? record) ? record : null, null);
            return new(null, request.Query switch
            {
                null => null,
                StoreQuery.Ranges or StoreQuery.Evaluate or StoreQuery.Scan when scope is not null => scope.Execute(request.Query),
                StoreQuery.Scan scan => QueryReader.Scan(_reader, scan),
                StoreQuery.Users users => QueryUsers(caller, users, Access.State),
                StoreQuery.RevisionAt or StoreQuery.TimeOf => Loop.Times.Query((Store ?? throw RequestErrors.NoStore()).Newest, request.Query, Now),
                var query => (Store ?? throw RequestErrors.NoStore()).Read(query, QueryReader.Execute),
            });
        }
        catch (ObjectDisposedException closed)
        {
            throw RequestErrors.OfUnavailableStore(closed);
        }
    }

    /// <summary>
    /// Finishes a read. Returns <see cref="ReadStatus.Ready"/> if the result may be returned to the caller, or null if the read must be repeated, in which case
    /// it will be notified again.
    /// </summary>
    public ReadStatus? FinishRead(IPendingRead read, in ReadResult result)
    {
        Admission admission = Access.State is { IsEnabled: true } accessState ? Admission.Of(accessState, read.Caller, read.Request, result.Response) : default;
        AfterRead next = admission.After(result.Response, read.Consistency);
        if (next == AfterRead.ReadAgain && read.Request.StaysLocal && result.Response!.Status == StoreStatus.FutureRevision) return ReadStatus.Ready;
        if (next != AfterRead.ReadAgain) return next == AfterRead.Respond ? ReadStatus.Ready : Reject(read, admission.Result);
        read.Consistency = ReadConsistency.Linearizable;
        Confirm(read);
        return null;
    }

    public Activity? StartSpan(string name) =>
        EngineActivities.HasListeners ? EngineActivities.Start(name)?.SetTag(EngineActivities.NodeTag, (long)Node) : null;

    private static StoreRequest RequestOf(CommandBuffer command) => StoreRequest.Command(command.Payload[SessionEnvelope.HeaderSize..]);

    private static StoreResponse QueryUsers(Caller caller, StoreQuery.Users query, AccessState accessState) =>
        new(StoreStatus.Ok, 0, 0, 0) { Access = accessState.ViewOf(caller.MarkIn(accessState), query) };

    private void FlushResponses()
    {
        if (!Unapplied.IsEmpty) Unapplied.Release(AppliedIndex, Loop.IsClosed, Now);
        Responses.Flush();
    }

    /// <summary>
    /// Gets a key within a scope. A value that is in memory needs no read view, unless the scope cannot hold it, so that it must be sent from a view.
    /// </summary>
    private ReadResult Get(ReadOnlyMemory<byte> key, ResponseScope scope) =>
        Store!.TryGetWithoutView(key.Span, out KeyValueRecord? found)
            && (found is null || scope.TryHold(RangeReader.EntryBytes + key.Length + found.Value.Length))
            ? new(found, null)
            : new(null, scope.Execute(new StoreQuery.Ranges([new RangeQuery(key, RangeOptions.Default)]) { Memory = scope }));

    private Call<bool> WaitForLoopAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        new PendingQuery<bool>(this, Caller.Trusted, default, consistency, static _ => true, cancellationToken).Begin();

    private Call<T> Submit<T>(in RequestContext context, CallerMark mark, CommandBuffer command, ReplyForm<T> form, CancellationToken cancellationToken) =>
        new PendingWrite<T>(this, context, mark == default ? command : mark.PrependTo(command.Span), form, cancellationToken).Submit();

    private async Call<T> AdmitAndExecuteAsync<T>(RequestContext context, CommandBuffer command, ReplyForm<T> form, CancellationToken cancellationToken)
    {
        if (Rates.MayReject) _ = await Rates.DemandAsync(context, command, cancellationToken).ConfigureAwait(false);
        CallerMark mark = await Access.DemandAsync(context.Caller, RequestOf(command), cancellationToken).ConfigureAwait(false);
        return await Submit(context, mark, command, form, cancellationToken).ConfigureAwait(false);
    }

    private async Call<bool> AdmitAndConfirmAsync(IPendingRead read)
    {
        Admission admission = await Access.AdmitAsync(read.Caller, read.Request, CancellationToken.None).ConfigureAwait(false);
        if (admission.IsAllowed) Confirm(read);
        else if (admission.IsUnconfirmed) read.OnUnconfirmed(Access.Reject(read.Caller, admission, read.Request));
        else read.OnDecided(Reject(read, admission.Result));
        return admission.IsAllowed;
    }

    private ReadStatus Reject(IPendingRead read, AccessCheckResult result)
    {
        _ = Access.Reject(read.Caller, result, read.Request);
        return result == AccessCheckResult.Denied ? ReadStatus.PermissionDenied : ReadStatus.Unauthenticated;
    }
}
