namespace DEngine.Directories;

/// <summary>A file to read, which tells how far the reader is.</summary>
/// <param name="path">Of the file.</param>
/// <param name="onRead">Told the position after each read. It may throw to end the work.</param>
internal sealed class WatchedFile(string path, Action<long> onRead) : FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0)
{
    /// <remarks>In a class that derives from <see cref="FileStream"/>, a read into a span comes here too.</remarks>
    public override int Read(byte[] buffer, int offset, int count)
    {
        int read = base.Read(buffer, offset, count);
        onRead(Position);
        return read;
    }

    /// <summary>Without a watcher, a plain file.</summary>
    public static FileStream Open(string path, Action<long>? onRead) =>
        onRead is null ? new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0) : new WatchedFile(path, onRead);
}
