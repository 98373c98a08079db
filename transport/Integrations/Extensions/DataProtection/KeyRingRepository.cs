using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace DEngine.Extensions.DataProtection;

/// <summary>
/// Stores each element of the key ring under its own key, so that instances never overwrite each other. The interface is synchronous, so its methods block.
/// </summary>
internal sealed class KeyRingRepository(IKeyValueClient store, string folder) : IDeletableXmlRepository
{
    public IReadOnlyCollection<XElement> GetAllElements() => [.. Read().Select(stored => stored.Element)];

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);

        // The friendly name is optional, and need not be unique.
        store.PutAsync($"{folder}{friendlyName}.{Guid.NewGuid():N}", element.ToString(SaveOptions.DisableFormatting)).AsTask().GetAwaiter().GetResult();
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        StoredElement[] elements = Read();
        chooseElements(elements);
        try
        {
            // Elements are deleted in order, stopping at the first failure, because a revocation must outlive its key.
            foreach (StoredElement chosen in elements.Where(stored => stored.DeletionOrder is not null).OrderBy(stored => stored.DeletionOrder))
                store.DeleteAsync(chosen.Key).AsTask().GetAwaiter().GetResult();
            return true;
        }
        catch (DEngineException)
        {
            return false;
        }
    }

    /// <summary>Yields once when the watch has started, to cover changes that were missed before, and then for each change.</summary>
    public IAsyncEnumerable<WatchBatch> WatchAsync(CancellationToken cancellationToken) => store
        .WatchAsync(KeyRange.Prefix(folder), new KeyWatchOptions { WithProgress = true, EndWhenStale = true }, cancellationToken)
        .Where((batch, index) => index == 0 || batch.Events.Count > 0);

    private static StoredElement Parse(KeyValueEntry entry)
    {
        try
        {
            return new StoredElement(entry.Key, XElement.Parse(entry.ValueText));
        }
        catch (XmlException error)
        {
            // The element is not skipped, because it may have been a revocation.
            throw new InvalidDataException($"The key \"{entry.KeyText}\" is not valid XML. Delete it, or use a dedicated key ring prefix.", error);
        }
    }

    private StoredElement[] Read() =>
        [.. store.ReadAllAsync(KeyRange.Prefix(folder), blocks: true, CancellationToken.None).GetAwaiter().GetResult().Select(Parse)];

    private sealed class StoredElement(ReadOnlyMemory<byte> key, XElement element) : IDeletableElement
    {
        public ReadOnlyMemory<byte> Key => key;

        public XElement Element => element;

        public int? DeletionOrder { get; set; }
    }
}
