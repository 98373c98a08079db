using DEngine.Core.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Services;

namespace DEngine.Network.Requests;

/// <summary>The methods of a front end that sends the store's own commands and queries. Also determines the key under which each request is counted.</summary>
internal sealed class StoreMethods
{
    private readonly RequestMethod _txn, _range, _lease, _time, _compact, _users, _serviceCommand, _serviceQuery, _serviceEvents;

    private StoreMethods(RequestFrontEnd frontEnd)
    {
        (Get, Scan, Put, Delete, Swap, _txn, _range) = (Timed("get"), Timed("scan"), Timed("put"), Timed("delete"), Timed("cas"), Timed("txn"), Timed("range"));
        (_lease, _compact, _users, Login, Session, Other) =
            (Timed("lease"), Timed("compact"), Timed("users"), Timed("login"), Timed("session"), Timed(RequestMethod.Other));
        (_serviceCommand, _serviceQuery, MachineCommand, MachineQuery) =
            (Timed("service_command"), Timed("service_query"), Timed("machine_command"), Timed("machine_query"));
        (_time, Watch, _serviceEvents) =
            (Timed("time"), RequestMethod.Of(frontEnd, "watch", MethodKind.Waiting), RequestMethod.Of(frontEnd, "service_events", MethodKind.Lengthy));

        RequestMethod Timed(string name) => RequestMethod.Of(frontEnd, name);
    }

    public static StoreMethods Embedded { get; } = new(RequestFrontEnd.Embedded);

    public static StoreMethods Native { get; } = new(RequestFrontEnd.Native);

    public RequestMethod Get { get; }

    public RequestMethod Scan { get; }

    public RequestMethod Put { get; }

    public RequestMethod Delete { get; }

    public RequestMethod Swap { get; }

    public RequestMethod Watch { get; }

    public RequestMethod Login { get; }

    /// <summary>The method with which a native client opens or closes its session.</summary>
    public RequestMethod Session { get; }

    public RequestMethod MachineCommand { get; }

    public RequestMethod MachineQuery { get; }

    /// <summary>The method for a request that is rejected without being read, or that cannot be parsed.</summary>
    public RequestMethod Other { get; }

    /// <param name="command">The command, without its session header.</param>
    public static ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        return KeyValueCommand.TryRead(command, out KeyValueCommand simple) ? simple.Key
            : StoreCommand.IsTransaction(command) ? TxnCodec.FirstKeyIn(command[1..]) : default;
    }

    public static ReadOnlyMemory<byte> KeyOf(StoreQuery? query) => query switch
    {
        StoreQuery.Ranges { Queries: [var first, ..] } => first.Keys.Start,
        StoreQuery.Scan scan => scan.Prefix,
        StoreQuery.Evaluate evaluate => KeyOf(evaluate.Transaction),
        _ => default,
    };

    /// <summary>Returns the key of the first condition or, if there is none, of the first operation.</summary>
    public static ReadOnlyMemory<byte> KeyOf(TxnOperation operation) => operation switch
    {
        Txn { Conditions: [var first, ..] } => first.Keys.Start,
        Txn { Success: [var first, ..] } => KeyOf(first),
        GetOperation get => get.Keys.Start,
        PutOperation put => put.Key,
        DeleteOperation delete => delete.Keys.Start,
        _ => default,
    };

    /// <param name="command">The command, without its session header.</param>
    public RequestMethod OfCommand(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        return command switch
        {
            [(byte)KeyValueOperation.Put, ..] => Put,
            [(byte)KeyValueOperation.Delete, ..] => Delete,
            [(byte)KeyValueOperation.CompareAndSwap, ..] => Swap,
            [] => Session,
            _ when StoreCommand.IsIn(command) => StoreCommand.IsTransaction(command) ? _txn : StoreCommand.IsCompaction(command) ? _compact : _lease,
            _ when AccessCommand.IsIn(command) => _users,
            _ => ClassifiedCommand.Of(command).Kind switch
            {
                CommandKind.Store => Other,
                CommandKind.Service => _serviceCommand,
                _ => MachineCommand,
            },
        };
    }

    public RequestMethod Of(in StoreRequest read) => read.Query switch
    {
        null => Get,
        StoreQuery.Ranges => _range,
        StoreQuery.Scan => Scan,
        StoreQuery.Evaluate => _txn,
        StoreQuery.Users => _users,
        StoreQuery.RevisionAt or StoreQuery.TimeOf => _time,
        _ => _lease,
    };

    public RequestMethod Of(ServiceRead read) => read is ServiceRead.Events or ServiceRead.Newest ? _serviceEvents : _serviceQuery;
}
