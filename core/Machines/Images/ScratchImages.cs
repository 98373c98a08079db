using DEngine.Core.Snapshots;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Knows the images that have a scratch file, and has each file deleted when nothing refers to its image any more (S3). Loop thread only.</summary>
internal sealed class ScratchImages(ISnapshotPort port)
{
    private readonly List<CopiedImage> _images = [];

    public bool IsEmpty => _images.Count == 0;

    /// <summary>Only jobs write files, so each file is seen here.</summary>
    public void OnJobDone(MachineJob job)
    {
        if (job.Written is { HasFile: true } image && !_images.Contains(image)) _images.Add(image);
    }

    public void DeleteUnused(Predicate<MachineImage> isUsed)
    {
        for (int i = _images.Count - 1; i >= 0; i--)
        {
            if (isUsed(_images[i])) continue;
            port.Submit(new SnapshotRequest.ForMachine(new MachineJob.Delete(_images[i])));
            _images.RemoveAt(i);
        }
    }
}
