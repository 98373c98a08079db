using System.Runtime.CompilerServices;
using DEngine;

// These types were in this assembly in 0.1.0-preview, and are now in DEngine.Client or DEngine.Protocol. Applications compiled against that release still find
// them.
[assembly: TypeForwardedTo(typeof(ConditionalResult))]
[assembly: TypeForwardedTo(typeof(DEngineClient))]
[assembly: TypeForwardedTo(typeof(DEngineClientOptions))]
[assembly: TypeForwardedTo(typeof(DEngineException))]
[assembly: TypeForwardedTo(typeof(ErrorCodes))]
[assembly: TypeForwardedTo(typeof(IKeyValueClient))]
[assembly: TypeForwardedTo(typeof(InvalidRequestException))]
[assembly: TypeForwardedTo(typeof(KeyValueClientExtensions))]
[assembly: TypeForwardedTo(typeof(KeyValueEntry))]
[assembly: TypeForwardedTo(typeof(LeaderInfo))]
[assembly: TypeForwardedTo(typeof(NoLeaderException))]
[assembly: TypeForwardedTo(typeof(NotReadyException))]
[assembly: TypeForwardedTo(typeof(OverloadedException))]
[assembly: TypeForwardedTo(typeof(ScanPage))]
[assembly: TypeForwardedTo(typeof(StorageFullException))]
[assembly: TypeForwardedTo(typeof(UnknownOutcomeException))]

// These were in this assembly up to 0.3.0.
[assembly: TypeForwardedTo(typeof(ApplyFailedException))]
[assembly: TypeForwardedTo(typeof(EventsLostException))]
