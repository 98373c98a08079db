using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Snapshots;

/// <summary>
/// Manages the files that hold state machine images in a data directory. An image is the serialized state of one state machine, stored as a sequence of
/// pieces. No file stays open between calls, so any thread may read, and deleting a file frees its disk space.
/// </summary>
/// <param name="disk">The disk. The caller keeps ownership of it.</param>
/// <param name="reserveBytes">The disk space that a scratch file must leave free (D7).</param>
/// <param name="portionBytes">See <see cref="SnapshotFiles.PortionBytes"/>.</param>
internal sealed class ImageFiles(IDisk disk, long reserveBytes, long portionBytes) : IImageFiles
{
    private long _scratchFiles;

    public ISnapshotPieces? FindSnapshot(long index)
    {
        try
        {
            // Names sort by their index.
            string? name = disk.List().FirstOrDefault(name => SnapshotName.TryParse(name, out LogPosition last) && last.Index >= index);
            return name is null ? null : new SnapshotPieces(disk, name);
        }
        catch (Exception failure) when (IsFailedRead(failure))
        {
            throw new ImageLostException(failure.Message, failure);
        }
    }

    public IPieceFile CreateScratch(long expectedBytes)
    {
        string name = PageName.Scratch("image", ++_scratchFiles);
        EnsureFreeSpace(name, expectedBytes);
        disk.Delete(name);
        disk.Create(name).Dispose();
        return new PieceFile(this, disk, name, portionBytes);
    }

    private static bool IsFailedRead(Exception failure) => failure is IOException or UnauthorizedAccessException or InvalidDataException;

    private void EnsureFreeSpace(string name, long bytes)
    {
        long free = disk.FreeBytes;
        if (free - reserveBytes < bytes) throw new DiskFullException(
            $"Not enough disk space for {name}: it needs {bytes} bytes, and {free} are free, of which {reserveBytes} are reserved for the log.");
    }

    private sealed class SnapshotPieces(IDisk disk, string name) : ISnapshotPieces
    {
        private readonly SnapshotReader _reader = ReadHeader(disk, name);

        public long LastIndex => _reader.Last.Index;

        public bool TryRead(out ReadOnlySpan<byte> piece)
        {
            try
            {
                using IDiskFile file = disk.Open(name);
                _reader.Reopen(file);
                bool hasRead = _reader.TryRead(out SnapshotSection section, out piece);
                if (section != SnapshotSection.State) piece = [];
                if (hasRead) return true;
            }
            catch (Exception failure) when (IsFailedRead(failure))
            {
                throw new ImageLostException(failure.Message, failure);
            }

            return _reader.IsComplete ? false : throw new ImageLostException($"{name} is corrupted at offset {_reader.VerifiedBytes}.");
        }

        private static SnapshotReader ReadHeader(IDisk disk, string name)
        {
            using IDiskFile file = disk.Open(name);
            SnapshotReader reader = SnapshotReader.Open(file, mayRepair: true);
            return reader.VerifiedBytes > 0 ? reader : throw new InvalidDataException($"The header of {name} is corrupted.");
        }
    }

    private sealed class PieceFile(ImageFiles files, IDisk disk, string name, long portionBytes) : IPieceFile
    {
        private readonly List<(long Offset, int Length, uint Checksum)> _pieces = [];
        private long _bytes;
        private long _syncedBytes;

        public void Append(ReadOnlySpan<byte> piece)
        {
            files.EnsureFreeSpace(name, piece.Length);
            using IDiskFile file = Open();
            file.Write(_bytes, piece);
            _pieces.Add((_bytes, piece.Length, Crc32C.Compute(piece)));
            _bytes += piece.Length;
            if (_bytes - _syncedBytes < portionBytes) return;

            // Sync only so that the log's syncs do not wait for these bytes. If the device reports here that it is full, only this file is lost.
            file.Sync();
            _syncedBytes = _bytes;
        }

        public byte[] Read(int number) =>
            ScratchFile.TryRead(disk, name, _pieces[number].Offset, _pieces[number].Length, _pieces[number].Checksum) ?? throw Lost();

        public void Delete() => disk.Delete(name);

        private IDiskFile Open() => disk.Exists(name) ? disk.Open(name) : throw Lost();

        private ImageLostException Lost() => new($"The scratch file {name} is corrupted or missing.");
    }
}
