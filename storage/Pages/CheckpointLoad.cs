using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// Loads the versions of a checkpoint into a state. A paged store adopts the pages. Any other store receives the versions as the pieces of a full snapshot.
/// </summary>
/// <param name="files">The directory's page files.</param>
/// <param name="store">The paged store, or null if the state's store has no pages.</param>
internal sealed class CheckpointLoad(PageFiles files, PagedStore? store) : IPageReading
{
    public Manifest Manifest { get; } = new();

    public void Add(ReadOnlySpan<byte> piece) => Manifest.Add(piece);

    public void ReadInto(IStateRestore state)
    {
        if (store is null)
        {
            ReadValuesInto(state);
            return;
        }

        store.Loading = Manifest;
        try
        {
            state.Read(StoreCapture.PagesMark);
        }
        finally
        {
            store.Loading = null;
        }
    }

    private void ReadValuesInto(IStateRestore state)
    {
        var volume = new PageVolume(files);
        try
        {
            var piece = new ArrayBufferWriter<byte>();
            foreach (Row record in files.PagesToLoad(Manifest).SelectMany(volume.Adopt))
            {
                StoreItem kind = record.ModifyRevision < Manifest.FirstRevision ? StoreItem.Base : record.IsTombstone ? StoreItem.Delete : StoreItem.Put;
                piece.ResetWrittenCount();
                piece.Write(StoreCapture.Mark);
                StoreCapture.WriteVersion(new FieldWriter(piece).Byte((byte)kind), kind, record, volume.LoadOnce(record).Span);
                state.Read(piece.WrittenSpan);
            }
        }
        finally
        {
            volume.Close();
        }
    }
}
