namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Determines when a stream's progress response can be sent. A client resumes all its watches after that response's revision, so each watch must have delivered
/// everything up to it, and nothing later. Thread-safe, but it handles only one progress request at a time.
/// </summary>
internal sealed class ProgressBarrier
{
    private readonly Lock _gate = new();

    /// <summary>For each watch, the revision up to which it has delivered everything.</summary>
    private readonly Dictionary<StreamedWatch, long> _delivered = [];
    private Request? _request;

    /// <summary>
    /// The highest revision that a watch may send now. A later progress request has a revision at or after everything that has already been read.
    /// </summary>
    public long RevisionMax
    {
        get
        {
            lock (_gate) return _request?.Revision ?? long.MaxValue;
        }
    }

    public void Add(StreamedWatch watch, long revision)
    {
        lock (_gate) _delivered.Add(watch, revision);
    }

    /// <summary>Removes a watch, after the client has been notified that it has ended.</summary>
    public void Remove(StreamedWatch watch)
    {
        lock (_gate)
        {
            _delivered.Remove(watch);
            _request?.OnArrived(watch);
        }
    }

    public void OnDelivered(StreamedWatch watch, long revision)
    {
        lock (_gate)
        {
            _delivered[watch] = Math.Max(_delivered[watch], revision);
            if (revision >= _request?.Revision) _request.OnArrived(watch);
        }
    }

    /// <summary>
    /// Completes when a watch may send a revision. The store must have reached that revision, and the watch must have nothing earlier left to send.
    /// </summary>
    public Task WaitToSendAsync(StreamedWatch watch, long revision)
    {
        lock (_gate)
        {
            OnDelivered(watch, revision - 1);
            return revision > _request?.Revision ? _request.Responded.Task : Task.CompletedTask;
        }
    }

    /// <summary>
    /// Responds to a progress request. It sends nothing while a watch starts at a future revision, because the client would resume that watch too early.
    /// </summary>
    /// <param name="storeRevision">Returns the store's revision. It is called under the lock, so that no later revision can have been let through.</param>
    /// <param name="send">Sends the progress response with the given revision.</param>
    /// <param name="cancellationToken">Canceled when the stream ends.</param>
    public async Task RespondAsync(Func<long> storeRevision, Func<long, Task> send, CancellationToken cancellationToken)
    {
        Request request;
        lock (_gate)
        {
            long revision = storeRevision();
            if (_delivered.Keys.Any(watch => watch.BeginsAfter(revision))) return;
            _request = request = new Request(revision, [.. _delivered.Where(watch => watch.Value < revision).Select(watch => watch.Key)]);
        }

        try
        {
            await request.Reached.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
            await send(request.Revision).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate) _request = null;
            request.Responded.SetResult();
        }
    }

    private sealed class Request
    {
        private readonly HashSet<StreamedWatch> _behind;

        public Request(long revision, HashSet<StreamedWatch> behind)
        {
            (Revision, _behind) = (revision, behind);
            if (behind.Count == 0) Reached.SetResult();
            foreach (StreamedWatch watch in behind) watch.Wake();
        }

        public long Revision { get; }

        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Responded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnArrived(StreamedWatch watch)
        {
            if (_behind.Remove(watch) && _behind.Count == 0) Reached.SetResult();
        }
    }
}
