namespace DEngine.Core.StateMachine.Replicas;

/// <summary>An image that is read from the node's snapshot whenever it is needed. So a halt takes neither memory nor disk space for a large state.</summary>
/// <param name="header">Of the image.</param>
/// <param name="files">Of the node.</param>
/// <param name="prefix">Of the state machine.</param>
/// <param name="snapshotIndex">Where the snapshot ends in which the image was found.</param>
internal sealed class SavedImage(ImageHeader header, IImageFiles? files, byte[] prefix, long snapshotIndex) : MachineImage(header)
{
    protected override IEnumerable<byte[]?> Read() => new SavedPart(files, prefix, snapshotIndex, Header).ReadInSteps();
}
