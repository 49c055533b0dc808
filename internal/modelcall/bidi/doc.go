// Package bidi keeps a user's text from reversing the words around it.
//
// Unicode's overrides, embeddings and isolates last until they are ended, so one in a name turns the rest of a sentence around.
// Hebrew and Arabic need none of them. The marks U+200E, U+200F and U+061C reach no further than their neighbours, and stay.
package bidi
