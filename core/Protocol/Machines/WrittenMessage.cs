namespace DEngine.Protocol.Services;

/// <summary>A command or a query that has been serialized for a service.</summary>
/// <param name="Json">The message.</param>
/// <param name="IsChecked">Whether this node's service has read these bytes back, and a leader's check of them could find nothing more.</param>
internal readonly record struct WrittenMessage(byte[] Json, bool IsChecked = false);
