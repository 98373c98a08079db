using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>What each step of one <see cref="SnapshotWork"/> must do. Requests are done in order, and take turns with a save.</summary>
internal sealed class WorkModel
{
    private readonly Queue<(SnapshotRequest Request, SentPart Sent)> _requests = [];
    private readonly SendModel _sends;
    private bool _hasSavedLast;

    public WorkModel(TroubledDisk disk, int retainCount, long portionBytes, long reserveBytes)
    {
        Directory = new DirectoryModel(disk, retainCount);
        Saves = new SaveModel(disk, Directory, portionBytes, reserveBytes);
        Receptions = new ReceiveModel(disk, Directory, portionBytes);
        _sends = new SendModel(Directory, portionBytes);
    }

    public DirectoryModel Directory { get; }

    public SaveModel Saves { get; }

    public ReceiveModel Receptions { get; }

    public bool HasRequests => _requests.Count > 0 || Receptions.IsChecking;

    /// <summary>Captures and restored states that the work may have.</summary>
    public int States => Saves.Waiting.Count(save => save.Offer.Kind != OfferKind.Witness) + (Receptions.IsChecking ? 1 : 0);

    public void Add(SnapshotRequest request, SentPart sent) => _requests.Enqueue((request, sent));

    public void Judge(SnapshotResult? result)
    {
        bool saves = Saves.Waiting.Count > 0 && !(_hasSavedLast && HasRequests);
        if (saves || HasRequests) _hasSavedLast = saves;
        SnapshotResult? due = saves ? Saves.Step() : Receptions.IsChecking ? Receptions.Check(result) : HasRequests ? Do(result) : null;
        Promise.Same(result, due, "the result of a step");
        if (due is SnapshotResult.Saved saved) Receptions.OnSaved(saved.Snapshot.Last.Index);
    }

    private SnapshotResult? Do(SnapshotResult? result)
    {
        (SnapshotRequest request, SentPart sent) = _requests.Peek();
        if (request is not SnapshotRequest.Read read || _sends.Judge(read, result)) _requests.Dequeue();
        switch (request)
        {
            case SnapshotRequest.Read:
                return result;
            case SnapshotRequest.Store store:
                Promise.Holds(store.Bytes.Length == 0 && store.Bytes.Span.IsEmpty, "a buffer is given back");
                return Receptions.Store(sent, result);
            case SnapshotRequest.Keep keep:
                Directory.Keep(keep.Snapshot.Last.Index);
                return null;
            case SnapshotRequest.Remove remove:
                if (Receptions.LastReceived?.Id == remove.Snapshot) Receptions.LastReceived = null;
                Directory.Refuse(remove.Snapshot.Last.Index);
                return null;
            default:
                Directory.MakeRoom();
                return null;
        }
    }
}
