namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// An image (a state machine's serialized state) that is read from the node's snapshot whenever it is needed, so that a halted replica with a large
/// state uses no extra memory or disk space.
/// </summary>
/// <param name="header">The header of the image.</param>
/// <param name="files">The node's image files.</param>
/// <param name="prefix">The prefix of the state machine.</param>
/// <param name="snapshotIndex">The last index of the snapshot in which the image was found.</param>
internal sealed class SavedImage(ImageHeader header, IImageFiles? files, byte[] prefix, long snapshotIndex) : MachineImage(header)
{
    protected override IEnumerable<byte[]?> Read() => new SavedPart(files, prefix, snapshotIndex, Header).ReadInSteps();
}
