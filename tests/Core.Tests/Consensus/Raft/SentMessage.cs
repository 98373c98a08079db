using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.Tests.Raft;

/// <summary>A message between two nodes, as it was when it was sent. Entries are copied, because the log may change in the meantime.</summary>
internal sealed record SentMessage(uint From, uint To, object Message, Entry[] Entries, DirectoryStamp Sender);
