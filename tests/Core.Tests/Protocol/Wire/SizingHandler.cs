using DEngine.Protocol.Log;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Wire;

/// <summary>Counts messages and the size of their entries, without allocating.</summary>
internal ref struct SizingHandler : IPeerMessageHandler
{
    public int Messages { get; private set; }

    public int EntryBytes { get; private set; }

    public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        Messages++;
        foreach (ref readonly Entry entry in attachment.Entries) EntryBytes += entry.Size;
    }
}
