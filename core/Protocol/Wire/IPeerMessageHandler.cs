using System.ComponentModel;

namespace DEngine.Protocol.Wire;

/// <summary>Receives what peers send. Implemented by structs that also know the sender: the decoder does not.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IPeerMessageHandler
{
    /// <summary>Receives a message. <c>switch (message)</c> tells which; for a struct the compiler resolves it, and nothing is boxed.</summary>
    /// <param name="message">The message.</param>
    /// <param name="attachment">What came with it.</param>
    void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
        where TMessage : struct, IPeerMessage<TMessage>;
}
