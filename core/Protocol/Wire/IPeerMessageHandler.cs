namespace DEngine.Protocol.Wire;

/// <summary>Receives messages from peers. It is implemented by structs that also know the sender, which the decoder does not.</summary>
internal interface IPeerMessageHandler
{
    /// <summary>
    /// Receives a message. Use <c>switch (message)</c> to find its type. Because messages are structs, the compiler resolves the switch, and nothing is boxed.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="attachment">The message's attachment.</param>
    void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
        where TMessage : struct, IPeerMessage<TMessage>;
}
