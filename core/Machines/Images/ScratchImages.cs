using DEngine.Core.Snapshots;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Tracks the images (serialized states of state machines) that have a scratch file, and schedules the deletion of each file when its image is no
/// longer referenced (S3). Use it only on the event loop.
/// </summary>
internal sealed class ScratchImages(ISnapshotPort port)
{
    private readonly List<CopiedImage> _images = [];

    public bool IsEmpty => _images.Count == 0;

    /// <summary>Starts tracking the scratch file that a job has written, if any. Only jobs write such files, so none is missed.</summary>
    public void OnJobDone(MachineJob job)
    {
        if (job.Written is { HasFile: true } image && !_images.Contains(image)) _images.Add(image);
    }

    public void DeleteUnused(Predicate<MachineImage> isUsed)
    {
        for (int i = _images.Count - 1; i >= 0; i--)
        {
            if (isUsed(_images[i])) continue;
            port.Submit(new MachineJobRequest(new MachineJob.Delete(_images[i])));
            _images.RemoveAt(i);
        }
    }
}
