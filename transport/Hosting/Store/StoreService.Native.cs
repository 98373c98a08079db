using DEngine.Network.Clients;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <content>Native clients. Their connection asks the loop for leave to read, so that it holds one answer at a time.</content>
internal sealed partial class StoreService
{
    public ClientStore ForNativeClients(TxnRules rules) => new(rules, Access, Answer, WatchAsync);
}
