namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Finds the moment for a stream's progress answer. A client resumes all its watches behind that answer's revision, so each must have delivered everything up
/// to it, and none anything later. Any thread; one request at a time.
/// </summary>
internal sealed class ProgressBarrier
{
    private readonly Lock _gate = new();

    /// <summary>For each watch, the revision up to which it has delivered everything.</summary>
    private readonly Dictionary<StreamedWatch, long> _delivered = [];
    private Request? _request;

    /// <summary>The last revision that a watch may send now. A request that comes later has a revision behind all that has been read.</summary>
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

    /// <summary>The client has been told that the watch has ended.</summary>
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

    /// <summary>Completes when a watch may send a revision, which the store has reached, and before which it has nothing left to send.</summary>
    public Task PassAsync(StreamedWatch watch, long revision)
    {
        lock (_gate)
        {
            OnDelivered(watch, revision - 1);
            return revision > _request?.Revision ? _request.Answered.Task : Task.CompletedTask;
        }
    }

    /// <summary>Sends nothing while a watch begins in the future: the client would resume it too early.</summary>
    /// <param name="storeRevision">Read under the gate, so that nothing later has passed.</param>
    /// <param name="send">Answers with a revision.</param>
    /// <param name="cancellationToken">The end of the stream.</param>
    public async Task AnswerAsync(Func<long> storeRevision, Func<long, Task> send, CancellationToken cancellationToken)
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
            request.Answered.SetResult();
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

        public TaskCompletionSource Answered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnArrived(StreamedWatch watch)
        {
            if (_behind.Remove(watch) && _behind.Count == 0) Reached.SetResult();
        }
    }
}
