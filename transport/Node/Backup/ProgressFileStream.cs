namespace DEngine.Directories;

/// <summary>A read-only file stream that reports its position after each read.</summary>
/// <param name="path">The path of the file.</param>
/// <param name="onRead">Receives the position after each read. It may throw to abort the work.</param>
internal sealed class ProgressFileStream(string path, Action<long> onRead) : FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0)
{
    /// <remarks>In a class that derives from <see cref="FileStream"/>, a read into a span also calls this overload.</remarks>
    public override int Read(byte[] buffer, int offset, int count)
    {
        int read = base.Read(buffer, offset, count);
        onRead(Position);
        return read;
    }

    /// <summary>Opens a file for reading. Returns a plain <see cref="FileStream"/> if <paramref name="onRead"/> is null.</summary>
    public static FileStream Open(string path, Action<long>? onRead) =>
        onRead is null ? new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0) : new ProgressFileStream(path, onRead);
}
