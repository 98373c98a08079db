using System.Runtime.CompilerServices;
using DEngine;

// These types were in this assembly in 0.1.0, and are now in DEngine.Protocol. The forwards let applications compiled against 0.1.0 find them.
[assembly: TypeForwardedTo(typeof(DEngineException))]
[assembly: TypeForwardedTo(typeof(ErrorCodes))]
[assembly: TypeForwardedTo(typeof(InvalidRequestException))]
[assembly: TypeForwardedTo(typeof(KeyValueEntry))]
